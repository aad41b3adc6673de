package import LeaseholdBase

extension Scenario {
    /// All mistakes of a file, each with its place and the valid values.
    package struct Mistakes: Error {
        package let messages: [String]
    }

    /// Reads the content of a scenario file.
    package init(_ json: JSON) throws(Mistakes) {
        var reader = ScenarioReader()
        reader.readFile(json)
        guard reader.mistakes.isEmpty else { throw Mistakes(messages: reader.mistakes) }
        self = reader.scenario
    }
}

/// Converts JSON to a scenario. After a mistake it continues with a default, to find the other mistakes too.
private struct ScenarioReader {
    /// A value and its place, such as `faults[0].at`.
    private struct Field {
        let place: String
        /// Nil if the file leaves it out.
        let value: JSON?

        var members: [JSON.Member] { if case .object(let members)? = value { members } else { [] } }
        var text: String? { if case .string(let text)? = value { text } else { nil } }
        var isPresent: Bool { value != nil }

        subscript(key: String) -> Field {
            Field(place: place.isEmpty ? key : "\(place).\(key)", value: members.first { $0.key == key }?.value)
        }
    }

    private(set) var scenario = Scenario()
    private(set) var mistakes: [String] = []

    mutating func readFile(_ json: JSON) {
        let file = Field(place: "", value: json)
        guard checkObject(file, keys: ["about", "nodes", "clients", "faults", "duration"]) else { return }
        if file["about"].isPresent { scenario.about = readText(file["about"], maxBytes: 500) ?? "" }
        if case .integer(let count)? = file["nodes"].value, (1...7).contains(count) {
            scenario.nodes = Int(count)
        } else if file["nodes"].isPresent {
            reject(file["nodes"], "a number from 1 to 7")
        }
        if file["clients"].isPresent {
            scenario.clients = []
            for client in readList(file["clients"], of: "clients", count: 1...16) { readClient(client) }
        }
        let duration = file["duration"].isPresent ? readTime(file["duration"], in: 3_000...Scenario.maxDuration) : nil
        for fault in file["faults"].isPresent ? readList(file["faults"], of: "faults", count: 0...100) : [] {
            readFault(fault, endOfRun: duration ?? Scenario.maxDuration)
        }
        let lastChange = scenario.steps.map { $0.until ?? $0.at }.max() ?? 0
        scenario.duration = duration ?? lastChange + (scenario.clients.map(\.ttl).max() ?? 0) + 10_000
    }

    private mutating func readClient(_ field: Field) {
        guard checkObject(field, keys: ["name", "lease", "ttl"]) else { return }
        var client = Scenario.Client(name: "client \(scenario.clients.count + 1)")
        if field["name"].isPresent { client.name = readText(field["name"], maxBytes: 30) ?? client.name }
        if field["lease"].isPresent { client.lease = readText(field["lease"], maxBytes: 60) ?? client.lease }
        if field["ttl"].isPresent { client.ttl = readTime(field["ttl"], in: 1_000...300_000) ?? client.ttl }
        if targets(includingClients: true).contains(where: { $0.word == client.name }) {
            reject(field["name"], "a name that no role, node or other client has")
        }
        scenario.clients.append(client)
    }

    private mutating func readFault(_ field: Field, endOfRun end: Int) {
        let kinds = Scenario.Kind.allCases.filter { field[$0.rawValue].isPresent }
        if kinds.count != 1 {
            reject(field, "an object with exactly one of the keys \(quoted(Scenario.Kind.allCases.map(\.rawValue)))")
        }
        guard !field.members.isEmpty else { return }
        let reason = end < Scenario.maxDuration ? ", within the \"duration\"" : ""
        let start = readTime(field["at"], in: Scenario.setupTime...end - 1, reason: reason) ?? Scenario.setupTime
        let until = field["until"].isPresent ? readTime(field["until"], in: start + 1...end, reason: reason) : nil
        guard let kind = kinds.first, kinds.count == 1 else { return }
        _ = checkObject(
            field, keys: ["at", "until", kind.rawValue, kind.otherSideKey, kind.strengthKey].compactMap(\.self))
        let targets = readTargets(field[kind.rawValue], includingClients: kind.appliesToClients)
        var step = Scenario.Step(kind: kind, at: start, until: until, targets: targets)
        if until == nil, kind == .restart || kind == .lostDisk { step.until = min(start + 1_000, end) }
        if let key = kind.otherSideKey, field[key].isPresent {
            step.others = readTargets(field[key], includingClients: true)
        }
        if let key = kind.strengthKey { step.strength = readStrength(field[key], of: kind) ?? 0 }
        scenario.steps.append(step)
    }

    private mutating func readStrength(_ field: Field, of kind: Scenario.Kind) -> Int? {
        switch kind {
        case .lostPackets: readPercentage(field, in: 1...50).map { Int($0 * 100 + 0.5) }
        case .wrongClock: readPercentage(field, in: 10...200).map { Int($0 * 10_000 + 0.5) - 1_000_000 }
        default: readTime(field, in: 1...10_000)
        }
    }

    // MARK: Targets

    private func targets(includingClients: Bool) -> [(word: String, target: Scenario.Target)] {
        let nodes = Array(0..<scenario.nodes)
        var all: [(word: String, target: Scenario.Target)] = [("leader", .leader), ("follower", .follower)]
        for node in nodes { all.append(("node \(node + 1)", .processes([node]))) }
        all.append(("nodes", .processes(nodes)))
        guard includingClients else { return all }
        let clients = scenario.clients.indices.map { nodes.count + $0 }
        all.append(("holder", .holder))
        for (client, index) in zip(scenario.clients, clients) { all.append((client.name, .processes([index]))) }
        return all + [("clients", .processes(clients))]
    }

    /// Reads one word, or a list of words.
    private mutating func readTargets(_ field: Field, includingClients: Bool) -> [Scenario.Target] {
        let known = targets(includingClients: includingClients)
        var words = [field]
        if case .array? = field.value { words = readList(field, of: "targets", count: 1...24) }
        return words.compactMap { word in
            let match = known.first { $0.word == word.text }
            if match == nil { reject(word, "one of \(quoted(known.map(\.word)))") }
            return match?.target
        }
    }

    // MARK: Values

    /// Reports unknown and repeated keys. Returns whether the value is an object.
    private mutating func checkObject(_ field: Field, keys: [String]) -> Bool {
        guard case .object(let members)? = field.value else {
            reject(field, "an object with the keys \(quoted(keys))")
            return false
        }
        for (position, member) in members.enumerated() {
            if !keys.contains(member.key) {
                mistakes.append("\(field[member.key].place) is unknown; the keys here are \(quoted(keys))")
            } else if members[..<position].contains(where: { $0.key == member.key }) {
                mistakes.append("\(field[member.key].place) occurs twice")
            }
        }
        return true
    }

    private mutating func readList(_ field: Field, of noun: String, count: ClosedRange<Int>) -> [Field] {
        guard case .array(let values)? = field.value, count.contains(values.count) else {
            reject(field, "a list of \(count.lowerBound) to \(count.upperBound) \(noun)")
            return []
        }
        return values.enumerated().map { Field(place: "\(field.place)[\($0)]", value: $1) }
    }

    private mutating func readText(_ field: Field, maxBytes: Int) -> String? {
        if let text = field.text, (1...maxBytes).contains(text.utf8.count), printable(text) == text { return text }
        reject(field, "a text of 1 to \(maxBytes) bytes, without control characters")
        return nil
    }

    private mutating func readTime(_ field: Field, in range: ClosedRange<Int>, reason: String = "") -> Int? {
        if let time = parseDuration(field.text ?? ""), range.contains(Int(time.milliseconds)) {
            return Int(time.milliseconds)
        }
        let limits = [range.lowerBound, range.upperBound].map { formatDuration(.milliseconds(Int64($0))) }
        reject(field, "a time without spaces, from \"\(limits[0])\" to \"\(limits[1])\"\(reason)")
        return nil
    }

    private mutating func readPercentage(_ field: Field, in range: ClosedRange<Double>) -> Double? {
        if let text = field.text, text.hasSuffix("%"), let number = Double(text.dropLast()), range.contains(number) {
            return number
        }
        reject(field, "a percentage from \"\(Int(range.lowerBound))%\" to \"\(Int(range.upperBound))%\"")
        return nil
    }

    private mutating func reject(_ field: Field, _ expected: String) {
        let found = field.value.map { String($0.text.prefix(80)) } ?? "missing"
        mistakes.append("\(field.place.isEmpty ? "the file" : field.place) is \(found), but must be \(expected)")
    }

    private func quoted(_ words: [String]) -> String { words.map { "\"\($0)\"" }.joined(separator: ", ") }
}

extension Scenario.Kind {
    /// The optional key for the other side of a network fault.
    fileprivate var otherSideKey: String? {
        switch self {
        case .partition: "from"
        case .oneWayPartition: "to"
        case .lostPackets, .delayedPackets: "with"
        default: nil
        }
    }

    /// The required key for the strength of the fault.
    fileprivate var strengthKey: String? {
        switch self {
        case .lostPackets: "share"
        case .delayedPackets: "up-to"
        case .slowDisk: "takes"
        case .wrongClock: "speed"
        default: nil
        }
    }
}
