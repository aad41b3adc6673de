internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    static let certKubernetesSecret = Subcommand(
        name: "cert kubernetes-secret", parameters: [.required("DIR"), .required("SECRET"), .optional("NAMESPACE")],
        summary: "Print one identity as a Kubernetes Secret.",
        details: """
            DIR is the directory of one identity, and SECRET is the name of the Secret. The
            output contains a private key. Pipe it into kubectl apply -f -, and repeat that
            after cert renew.
            """,
        example: """
            leasehold cert create pod-certs --nodes any
            leasehold cert kubernetes-secret pod-certs/node-any leasehold-tls
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let metadata = Array(zip(["name", "namespace"], arguments.positionals.dropFirst()))
        for (key, name) in metadata where !isKubernetesName(name) {
            throw CommandError(
                .usage, "the \(key) of a Secret has up to 253 lower-case letters, digits, - and ., unlike '\(name)'")
        }
        // This refuses the folder of a CA, also one in which another tool has stored its key as tls.key.
        let files = try SignedIdentity(at: arguments.positionals[0]).files
        let data = [
            (CertificateFolder.authoritiesName, base64(files.authorities)),
            (CertificateFolder.certificatesName, base64(files.certificates)),
            (CertificateFolder.keyName, base64(files.key)),
        ]
        let header = [("apiVersion", "v1"), ("kind", "Secret"), ("type", "kubernetes.io/tls")]
        func json(_ fields: [(String, String)]) -> [(String, JSON)] { fields.map { ($0, .string($1)) } }
        func yaml(_ fields: [(String, String)]) -> String { fields.map { "  \($0): \"\($1)\"\n" }.joined() }
        arguments.output.prepareForSecret()
        try arguments.output.write(
            .object(json(header) + [("metadata", .object(json(metadata))), ("data", .object(json(data)))])
        ) { header.map { "\($0): \($1)\n" }.joined() + "metadata:\n\(yaml(metadata))data:\n\(yaml(data))" }
        return 0
    }

    /// Whether a name has only the characters of a DNS subdomain. None of them needs an escape in YAML.
    private static func isKubernetesName(_ name: String) -> Bool {
        (1...253).contains(name.utf8.count)
            && name.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz0123456789-.".utf8.contains)
    }
}
