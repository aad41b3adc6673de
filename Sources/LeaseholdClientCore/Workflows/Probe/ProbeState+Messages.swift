package import LeaseholdBase
internal import LeaseholdWire

/// The requests of a probe, and the answers of nodes.
extension ProbeState {
    private enum Message {
        case incomplete
        case hello(ServerHello, byteCount: Int)
        case notice(byteCount: Int)
        case status(NodeStatus)
        case initialization(InitializeResponder, InitializeResponse)
        case refusal(Refusal)
        case connectionError(ConnectionErrorMessage)
        case http
        case invalid

        init(_ input: RawSpan) {
            switch FrameParser.next(in: input) {
            case .incomplete: self = .incomplete
            case .invalid: self = FrameParser.isHTTPResponse(input) ? .http : .invalid
            case .frame(let header, let body, let byteCount):
                do throws(ByteDecodingError) {
                    self = try Message(header.kind, input.extracting(body), byteCount)
                } catch { self = .invalid }
            }
        }

        private init(_ kind: FrameKind, _ body: RawSpan, _ byteCount: Int) throws(ByteDecodingError) {
            switch kind {
            case .serverHello: self = .hello(try ServerHello(decoding: body), byteCount: byteCount)
            case .leaderNotice, .push: self = .notice(byteCount: byteCount)
            case .response:
                let response = try ClientResponseView(decoding: body)
                switch response.header.kind {
                case .status: self = .status(try NodeStatus(decoding: response.body, details: response.details))
                case .initialization:
                    let (responder, result) = try InitializeResponder.decode(response.body)
                    self = .initialization(responder, result)
                case .refused: self = .refusal(try Refusal(decoding: response.body))
                default: self = .invalid
                }
            case .connectionError: self = .connectionError(try ConnectionErrorMessage(decoding: body))
            default: self = .invalid
            }
        }
    }

    /// Handles the complete messages of a connection.
    /// - Parameter input: All bytes that the connection has received and that were not consumed.
    package mutating func handleInput(
        _ input: RawSpan, from connection: ConnectionID, now: MonotonicTime, into effects: inout [ProbeEffect]
    ) {
        guard let index = index(of: connection) else { return }
        var offset = 0
        while !targets[index].isDone {
            switch Message(input.extracting(droppingFirst: offset)) {
            case .incomplete: return
            case .hello(let hello, let byteCount):
                offset += byteCount
                effects.append(.consume(byteCount: byteCount, connection))
                if question == .cluster {
                    finish(index, &effects)
                    recordCluster(hello, from: index, now: now)
                } else {
                    sendRequest(to: connection, now: now, &effects)
                }
            case .notice(let byteCount):
                offset += byteCount
                effects.append(.consume(byteCount: byteCount, connection))
            case .status(let status):
                finish(index, &effects)
                record(status, from: targets[index], &effects)
            case .initialization(let responder, let response):
                initializeResponses.append(response)
                initializeResponders.append(responder)
                finish(index, &effects)
            case .refusal(let refusal):
                if refusal.code == .denied { denial = refusal }
                if !refusals.contains(targets[index].subject) { refusals.append(targets[index].subject) }
                let cause: EndpointFailure.Cause = refusal.code == .notReady ? .notReady : .unconfirmed
                fail(index, EndpointFailure(cause, refusal.reason), &effects)
            case .http: fail(index, .wrongPort(), &effects)
            case .connectionError(let error): fail(index, EndpointFailure(error), &effects)
            case .invalid: fail(index, EndpointFailure(.closed, "the answer is not that of a node"), &effects)
            }
        }
    }

    private func sendRequest(to connection: ConnectionID, now: MonotonicTime, _ effects: inout [ProbeEffect]) {
        let remaining = max(deadline - now, .milliseconds(1))
        var header = ClientRequestHeader(correlation: CorrelationID(1), timeout: remaining, operation: .status)
        var body: [UInt8] = []
        if case .initialize(let initialize) = question {
            header.operation = .initialize
            initialize.encode(into: &body)
        } else {
            StatusRequest.encode(into: &body)
        }
        var request: [UInt8] = []
        guard unsafe header.encodeFrame(body: body.span.bytes, into: &request) else { return }
        effects.append(.send(request, connection))
    }

    private mutating func record(_ status: NodeStatus, from target: Target, _ effects: inout [ProbeEffect]) {
        // A node may answer at several endpoints. The one that the caller named is kept.
        let known = nodes.firstIndex { $0.status.identity == status.identity && $0.status.cluster == status.cluster }
        if let known {
            if target.origin == .named { nodes[known].endpoint = target.endpoint }
            if target.origin != .reported { nodes[known].isNamed = true }
        } else {
            nodes.append(FoundNode(endpoint: target.endpoint, isNamed: target.origin != .reported, status: status))
        }
        guard question == .statusOfMembers else { return }
        for member in status.members { dialIfValid(member.clientAddress, .reported, &effects) }
    }
}
