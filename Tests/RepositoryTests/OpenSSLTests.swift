import Foundation
import Testing

/// Compares the declarations of the functions that are loaded at run time with the headers of OpenSSL.
struct OpenSSLTests {
    static let header = "/usr/include/openssl/ssl.h"

    /// Compiles C code after the headers and the table. Returns the messages of the compiler; empty if there are none.
    static func compile(_ code: String) throws -> String {
        let program = """
            #include <openssl/err.h>
            #include <openssl/ssl.h>
            #include <openssl/x509v3.h>
            #define LEASEHOLD_OPENSSL_HEADERS
            #include "Functions.h"
            #define MATCHES(result, name, parameters) \\
                _Static_assert(__builtin_types_compatible_p(__typeof__(&name), result(*) parameters), #name);
            // Other versions differ in `const`.
            #if OPENSSL_VERSION_MAJOR == 3
            \(code)
            #endif
            """
        let file = URL(filePath: NSTemporaryDirectory()).appending(path: "openssl-\(UUID().uuidString).c")
        try program.write(to: file, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(at: file) }
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = [
            "clang", "-fsyntax-only", "-Wno-deprecated-declarations", "-I",
            Repository.root.appending(path: "Sources/CLeaseholdTLS").path(), file.path(),
        ]
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return text
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: header)))
    func loadedFunctionsHaveTheirDeclaredTypes() throws {
        #expect(try Self.compile("LEASEHOLD_OPENSSL_FUNCTIONS(MATCHES)") == "")
        #expect(try Self.compile("MATCHES(long, SSL_read, (SSL *, void *, int))").contains("SSL_read"))
    }
}
