/// The sources from which callers have recently proved who they are.
///
/// In a flood from many networks, nothing else distinguishes an honest handshake.
struct KnownSources {
    private var recent: Set<NetworkSource> = []
    private var older: Set<NetworkSource> = []
    private let limit: Int

    /// Creates a set that remembers at least `limit` sources, and at most twice as many.
    init(limit: Int) { self.limit = limit }

    func contains(_ source: NetworkSource) -> Bool { recent.contains(source) || older.contains(source) }

    mutating func insert(_ source: NetworkSource) {
        if recent.count >= limit, !recent.contains(source) { (older, recent) = (recent, []) }
        recent.insert(source)
    }
}
