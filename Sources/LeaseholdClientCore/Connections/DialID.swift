/// Identifies one dial, so that a report about an older dial is ignored.
package struct DialID: Hashable, Sendable {
    /// The endpoint that is dialed. Nil for a probe of the ``ClusterSurvey``.
    let endpoint: EndpointIndex?
    let generation: UInt32
}
