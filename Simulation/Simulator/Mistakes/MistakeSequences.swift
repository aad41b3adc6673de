/// Every short sequence of an operator's mistakes on three nodes, from each ``MistakePlan/History``.
package enum MistakeSequences {
    private typealias Step = MistakePlan.Step

    private static let groups: [(name: String, cases: [MistakePlan])] = {
        let all = Step.Kind.allCases.flatMap { kind in (0..<3).map { Step(kind: kind, node: $0) } }
        // Sequences of three steps omit clones, damaged memory and the stranger. Their effects hardly depend on what
        // happens to other disks.
        let combinable = all.filter { ![.clone, .corrupt, .listStranger].contains($0.kind) }
        func sequences(of length: Int, _ steps: [Step], _ histories: [MistakePlan.History]) -> [MistakePlan] {
            let orders = (0..<length).reduce([[Step]()]) { orders, _ in
                orders.flatMap { order in steps.map { order + [$0] } }
            }
            return histories.flatMap { history in
                // Skip an order that uses the third node before the second. Unless the third node lags, the two are
                // interchangeable, so another order covers the same case.
                orders.filter { history == .lagging || $0.first { $0.node > 0 }?.node != 2 }
                    .map { MistakePlan(history: history, steps: $0) }
            }
        }
        return [
            ("1 step", sequences(of: 1, all, MistakePlan.History.allCases)),
            ("2 steps", sequences(of: 2, all, MistakePlan.History.allCases)),
            (
                "3 steps, without clones, damage, growth or a stranger",
                sequences(of: 3, combinable, [.healthy, .lagging])
            ),
        ]
    }()

    private static let cases = groups.flatMap(\.cases)

    /// The number of cases in each group.
    package static var counts: [(name: String, count: Int)] { groups.map { ($0.name, $0.cases.count) } }

    /// Returns the case that a seed runs.
    ///
    /// The stride is a prime above the number of cases. So each case gets a seed, and consecutive seeds get cases that
    /// are far apart in the list.
    static func `case`(of seed: UInt64) -> MistakePlan {
        cases[Int(seed % UInt64(cases.count)) * 1_000_003 % cases.count]
    }
}
