/// The processor time that each node has. Its work costs what ``ProcessorCosts`` says.
package struct ProcessorPlan: Codable, Hashable, Sendable {
    /// The share of a node, in percent of one core.
    package var percent = 100
    /// How many real clients a simulated one stands for. Work for a client costs that many times as much.
    package var clientWeight = 1
    /// Whether clients use TLS. Only those of a ``FailoverPlan`` can.
    package var usesTLS = false

    /// Creates a plan with one core for each node.
    package init() {}

    /// Converts a limit on real clients into one on simulated clients.
    func scaled(_ limit: Int) -> Int { max(1, limit / clientWeight) }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("processor.percent", percent, 1...6_400),
            RangeCheck("processor.clientWeight", clientWeight, 1...1_000),
        ]
    }
}
