"""All scenarios by name, in the order of a complete run."""
from scenarios import (
    all_killed, attacks, audit, backups, bad_input, commands, data_directory, disk, distant, examples, exhaustion, floods,
    forgeries, forwarding, full_disk, http, http_identities, insiders, kills, kubernetes, kubernetes_electors, live_page,
    lossy, members, monitoring, moving, never_early, outages, python_client, queue, records, rights, rolling, schedule,
    security, security_guide, slow_name, snapshots, soak, stopped_leader, swift_server, syncs, tokens, trouble, under_lease,
    watching)

SCENARIOS = {
    "commands": commands.commands,
    "leader-kills": kills.leader_kills,
    "follower-kills": kills.follower_kills,
    "all-killed": all_killed.all_killed,
    "stopped-leader": stopped_leader.stopped_leader,
    "never-early": never_early.never_early,
    "python-client": python_client.python_client,
    "under-lease": under_lease.under_lease,
    "schedule": schedule.schedule,
    "queue": queue.queue,
    "forwarding": forwarding.forwarding,
    "watching": watching.watching,
    "http": http.http_interface,
    "http-identities": http_identities.http_identities,
    "records": records.records,
    "kubernetes": kubernetes.kubernetes,
    "monitoring": monitoring.monitoring,
    "examples": examples.examples,
    "rolling": rolling.rolling,
    "snapshots": snapshots.snapshots,
    "members": members.members,
    "moving": moving.moving,
    "distant": distant.distant,
    "lossy": lossy.lossy,
    "backups": backups.backups,
    "quarantine": schedule.quarantine,
    "disk": disk.disk,
    "data-directory": data_directory.data_directory,
    "full-disk": full_disk.full_disk,
    "trouble": trouble.trouble,
    "syncs": syncs.syncs,
    "security": security.security,
    "security-guide": security_guide.security_guide,
    "certificates": security.certificates,
    "tls-migration": security.migration,
    "attacks": attacks.attacks,
    "forgeries": forgeries.forgeries,
    "insiders": insiders.insiders,
    "floods": floods.floods,
    "exhaustion": exhaustion.exhaustion,
    "rights": rights.rights,
    "audit": audit.audit,
    "tokens": tokens.tokens,
    "bad-input": bad_input.bad_input,
    "outages": outages.outages,
    "slow-name": slow_name.slow_name,
}

#: Scenarios that always use a real disk: they test it, or run programs from it.
DISK_SCENARIOS = {"all-killed", "disk", "data-directory", "full-disk", "syncs", "slow-name"}

#: Scenarios that run only if they are named, because they take minutes.
LONG_SCENARIOS = {
    "soak": soak.soak,
    "swift-server": swift_server.swift_server,
    "live-page": live_page.live_page,
    "kubernetes-electors": kubernetes_electors.kubernetes_electors,
}
