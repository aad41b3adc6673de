import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire

/// Performs a call without a cluster or a clock. The test supplies each answer and its time.
struct CallDriver {
    static let start = MonotonicTime(1_000_000_000_000)
    static let context = CallContext(
        receivedAt: start, timeout: .seconds(10))

    private(set) var core = {
        var configuration = ClientConfiguration(endpoints: ["127.0.0.1:1"])
        // As a node reports it.
        configuration.validityRule = ValidityRule()
        return ClientCore(configuration: configuration, instance: ClientInstance(1), seed: 1, now: start)
    }()
    private(set) var call: any HTTPCall
    private let interface: HTTPInterface
    /// Nil while the call waits.
    private(set) var response: HTTPResponse?

    init(_ call: any HTTPCall, interface: HTTPInterface = .leasehold) {
        (self.call, self.interface) = (call, interface)
        handle(.begin, after: .zero)
    }

    /// Begins the call of a request such as `GET /v1/kv/a`.
    init(_ line: String, _ body: String = "", context: CallContext = context) throws {
        var parser = HTTPRequestParser()
        let text = "\(line) HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
        guard case .request(let request) = parser.parse(Array(text.utf8).span.bytes).progress else {
            throw HTTPError(.internal, "the request is not valid")
        }
        let routed = try RoutedRequest(request, caller: "10.0.0.7:5")
        self.init(routed.makeCall(context), interface: HTTPInterface(request))
    }

    var status: Int? { response?.status.rawValue }
    var text: String { response.map { String(decoding: $0.body, as: UTF8.self) } ?? "" }

    /// Answers the request that the call waits for. Returns false if there is none.
    @discardableResult
    mutating func answer(_ result: RequestResult, after time: Nanoseconds) -> Bool {
        guard response == nil, let request = call.channel.pending.first else { return false }
        call.channel.complete(request)
        handle(.result(result), after: time)
        return true
    }

    /// Answers a read of records.
    mutating func answer(_ records: [StoredRecord], holder: RecordPage.Holder? = nil, after time: Nanoseconds = .zero) {
        let page = RecordPage(records: records, holder: holder)
        answer(.done(.records(RecordsResponse(metadata: ReadMetadata(index: LogIndex(9)), page: page))), after: time)
    }

    /// Passes an event, at this time after the arrival of the request.
    mutating func handle(_ event: CallEvent, after time: Nanoseconds) {
        do throws(HTTPError) {
            if case .respond(let whole) = try call.handle(event, &core, now: Self.start + time) { response = whole }
        } catch { response = interface.response(for: error) }
    }
}
