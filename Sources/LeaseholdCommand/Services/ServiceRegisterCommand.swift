internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    static let serviceRegister = Subcommand(
        name: "service register",
        parameters: [.required("NAME")],
        flags: [
            .value("value", "TEXT", "data that others can read, such as an address; at most 4 KiB"),
            .value("ttl", "TIME", "how long the member is listed after this command has died (default 15s)"),
            .value("holder", "LABEL", "a human-readable label for the member (default HOST:PID)"),
            .value(
                "replacement-timeout", "TIME",
                "how long a budget counts a dead, unreplaced member as unavailable (default 10m)"),
        ] + Flag.client,
        summary: "Keep a member of a service registered until stopped.",
        details: """
            Prints the claim ID of the registration, and registers again if the registration
            is lost. On SIGINT or SIGTERM, the command deregisters the member and exits with
            0.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold service register services/api --value 10.0.0.1:80 & sleep 1
            leasehold service members services/api
            leasehold run drains/api-1 --budget-of services/api --max-unavailable 1 -- echo upgrading
            kill $!
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        guard let value = arguments.bytes("value") else {
            throw CommandError(.usage, "--value is missing: the data that others can read, such as an address")
        }
        let replacementTimeout = try arguments.duration("replacement-timeout") ?? .seconds(600)
        guard replacementTimeout <= Limits.ttl.upperBound else {
            throw CommandError(.usage, "--replacement-timeout can be at most \(formatDuration(Limits.ttl.upperBound))")
        }
        let request = Acquire(
            name: arguments.positionals[0],
            holder: arguments.text("holder") ?? "\(CurrentProcess.hostName):\(CurrentProcess.id)",
            ttl: try arguments.duration("ttl") ?? .seconds(15), value: value, capacity: Limits.unlimited,
            lockDelay: replacementTimeout)
        try ServiceRegistration(request, arguments.output.format).run(arguments)
        return 0
    }
}
