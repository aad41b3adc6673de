internal import LeaseholdSystem

@main
enum Main {
    static func main() {
        CurrentProcess.reserveStandardStreams()
        SignalQueue.ignoreBrokenPipes()
        let raw = Array(CurrentProcess.arguments.dropFirst())
        if let status = Guardian.runIfGuardian(raw) { CurrentProcess.exit(status) }
        let line = raw.map { String(decoding: $0, as: UTF8.self) }
        if let status = BackupProcess.runIfRequested(line) { CurrentProcess.exit(status) }
        CurrentProcess.exit(Dispatcher().run(line, raw: raw))
    }
}
