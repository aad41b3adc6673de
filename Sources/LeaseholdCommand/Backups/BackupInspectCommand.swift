internal import CommandLineToolkit
internal import LeaseholdBase

extension Subcommand {
    static let backupInspect = Subcommand(
        name: "backup inspect",
        parameters: [.required("FILE")],
        summary: "Check a backup file, and show its content.",
        details: """
            Exits with 65 if the file is damaged. If FILE is -, the command reads standard
            input.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold backup save /tmp/leases-to-inspect.backup
            leasehold backup inspect /tmp/leases-to-inspect.backup
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let path = arguments.positionals[0]
        let (backup, id) = try BackupFile.read(path)
        let report = BackupReport(path, id, backup)
        try arguments.output.write(.object(report.jsonFields)) { report.table }
        return 0
    }
}
