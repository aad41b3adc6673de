internal import CLeaseholdTLS

/// The system's OpenSSL. It is loaded when TLS is used for the first time.
package enum TLSLibrary {
    /// Loads the library, unless it is loaded. The variable `LEASEHOLD_OPENSSL` can name its directory.
    /// - Returns: The name and version of the library.
    @discardableResult
    package static func load() throws(TLSError) -> String {
        var reason = [CChar](repeating: 0, count: Int(leasehold_tls_reason_max))
        let result =
            if let directory = ClientVariable.openSSL.value() {
                unsafe leasehold_tls_load(directory, &reason, reason.count)
            } else {
                unsafe leasehold_tls_load(nil, &reason, reason.count)
            }
        guard result == 0 else { throw .unavailable(decodeCString(reason)) }
        return unsafe leasehold_tls_version().map { unsafe String(cString: $0) } ?? "OpenSSL"
    }
}

/// Returns the text that a C function writes to a buffer.
func textFromC(_ write: (UnsafeMutablePointer<CChar>?, Int) -> Void) -> String {
    var buffer = [CChar](repeating: 0, count: Int(leasehold_tls_reason_max))
    unsafe buffer.withUnsafeMutableBufferPointer { unsafe write($0.baseAddress, $0.count) }
    return decodeCString(buffer)
}
