internal import LeaseholdBase
package import LeaseholdWire
package import Raft

extension MemberList {
    /// The members as clients see them.
    package init(_ membership: Membership) {
        let members = membership.members.map { Item(member: $0, isVoter: membership.isVoter($0.id)) }
        self.init(cluster: membership.clusterID, members: members)
    }
}
