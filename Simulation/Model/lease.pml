/*
 * One lease, its queue, the log's clock and the validity of its holders. README.md says how to check this model, and what it
 * leaves out. Tools/manual/design.md has the proof.
 *
 * Each `Code:` line names a file below Sources, and the declarations in it that implement the rule.
 * Each `#ifdef WEAKEN_…` breaks one rule on purpose. The checker must then find a counterexample.
 */

/* ---- Bounds. Tools/scripts/check-model sets them for each configuration. ---- */

#ifndef CLIENTS
#define CLIENTS 2       /* Each client makes one claim. */
#define ATTEMPTS 1      /* For how many attempts of acquires and renewals a client waits at the same time. */
#define SLOW 1          /* In each tick of true time, each clock advances by SLOW or by FAST units. */
#define FAST 2          /* So SLOW / FAST is (1 - drift) / (1 + drift). All durations are in these units. */
#define TTL 4
#define WAITING_TTL 2
#define MAX_STEP 3      /* The most that a gap between two readings adds to the log's clock. */
#define LEADER_PAUSES 1 /* If 0, the leader reads its clock in every tick. */
#define LATE_COMMITS 1  /* If 0, an entry is committed in the step that appends it. Its response can still be late. */
#endif

#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))
#define minus(a, b) ((a) > (b) -> (a) - (b) : 0)
#define NOBODY CLIENTS

/* ---- State ----
 *
 * No variable holds an absolute time. A deadline is the time that remains, and an age stops growing when a greater age would
 * change nothing. So the number of states is finite, although ticks, requests and elections are unlimited.
 */

mtype:ClaimState = { ENDED, HOLDING, WAITING };
mtype:Command = { TRANSFER, RELEASE, RENEW, ACQUIRE, PULSE };
mtype:Outcome = { REFUSED, TRANSFERRED };
mtype:Phase = { STOPPED, UNCONFIRMED, TRANSFERRING, HELD, ACQUIRING };
mtype:Stage = { ANSWERED_WAITING, ANSWERED_HOLDING, APPENDED, SENT };
#define NONE 0  /* The initial value of each of these types. */

/* The replicated state, as of the last committed entry. */
typedef Claim {
    mtype:ClaimState state;
    byte ttl;
    byte remaining;                 /* The deadline minus the log time. */
    byte token;
    mtype:Outcome transferOutcome   /* The stored outcome of the claim's transfer request. */
}
Claim claims[CLIENTS];
byte holder = NOBODY;
byte entryIndex = 1;
byte lastToken;

/* The leader, and the entry at the end of the log that is not committed yet. */
bool hasLeader = true;
byte logClock;                      /* The log's clock at its last reading, minus the log time of the last entry. */
byte sinceReading;                  /* What the leader's monotonic clock has counted since that reading. */
typedef Entry {
    mtype:Command command;
    byte client;
    byte elapsed                    /* The entry's log time, minus that of the entry before it. */
}
Entry uncommitted;

/* The clients. They measure all these durations with their own clocks. */
typedef Attempt {
    mtype:Stage stage;
    mtype:Command command;
    byte age;                       /* The time since the client has sent the attempt. */
    byte remaining                  /* In the response "holding": the remaining time of the claim. */
}
typedef Client {
    mtype:Phase phase;
    byte validity;                  /* The time until the validity ends. */
    byte sinceExtension;            /* The age of the last request that is known to have extended the waiting claim. */
    byte successor = NOBODY;        /* The target of the transfer, once the client has sent one. */
    Attempt attempts[ATTEMPTS]
}
Client clients[CLIENTS];

#define attempt(c, a) clients[c].attempts[a]

/* These variables are used only within one indivisible step, so they are not part of the state. */
hidden byte i;
hidden byte j;
hidden byte requester;
hidden byte nextHolder;

inline clearAttempt(c, a) {
    attempt(c, a).stage = NONE;
    attempt(c, a).command = NONE;
    attempt(c, a).age = 0;
    attempt(c, a).remaining = 0
}

/* ---- Output ----
 *
 * `say` tells the story of a counterexample. With LIST_EVENTS, the search instead prints each event when it first reaches it.
 * That shows that the properties do not hold merely because nothing happens.
 */

mtype:Event = {
    immediate_grant, grant_from_queue, grant_by_notice, renewal, full_ttl_after_waiting, repeated_acquire, expiration, release,
    transfer, transfer_past_waiter, validity_after_refused_transfer, validity_of_last_grant, long_leader_pause,
    failover_during_validity, entry_lost, entry_inherited
};
#ifdef LIST_EVENTS
hidden byte wasReached[32];
#define say(...) skip
#define reachIf(condition, event) \
    if \
    :: (condition) && !wasReached[event] -> wasReached[event] = true; printf("reached "); printf(#event); printf("\n") \
    :: else \
    fi
#else
#define say(...) printf(__VA_ARGS__)
#define reachIf(condition, event) skip
#endif
#define reach(event) reachIf(true, event)

/* ---- The properties ---- */

/* A client may work while this is true.
 * Code: LeaseholdClientCore/Workflows/Tenures/TenureValidity.swift status beginTransfer */
#ifdef WEAKEN_WORK_AFTER_TRANSFER
#define isValid(c) (clients[c].validity > 0 && (clients[c].phase == HELD || clients[c].phase == TRANSFERRING))
#else
#define isValid(c) (clients[c].validity > 0 && clients[c].phase == HELD)
#endif

/* The checker names the variable of a failed assertion. */
hidden byte validitiesOverlap;
hidden byte validityOutlivesClaim;
hidden byte tokenIncreases;

/* Runs whenever a validity begins or grows. Only a tick advances true time, so all validities of one state are simultaneous. */
inline checkOverlap(c) {
    for (i : 0 .. CLIENTS - 1) {
        validitiesOverlap = (i != c && isValid(i) && isValid(c));
        if
        :: validitiesOverlap -> say("VIOLATION: the lease is valid for both client %d and client %d\n", i, c)
        :: else
        fi;
        assert(!validitiesOverlap)
    }
}

/* The proof shows more than the absence of an overlap: a validity ends before its claim ends. This also tests the last client,
 * which no later holder could overlap. A search for an overlap sets SKIP_CLAIM_CHECK, because this check would fail first. */
inline checkClaim(c) {
#ifndef SKIP_CLAIM_CHECK
    validityOutlivesClaim = (isValid(c) && holder != c);
    if
    :: validityOutlivesClaim -> say("VIOLATION: the lease is valid for client %d, but its claim has ended\n", c)
    :: else
    fi;
    assert(!validityOutlivesClaim);
#endif
    skip
}

/* Runs at each grant. */
inline checkToken(newToken) {
    tokenIncreases = (newToken > lastToken);
    if
    :: !tokenIncreases -> say("VIOLATION: token %d follows token %d\n", newToken, lastToken)
    :: else
    fi;
    assert(tokenIncreases);
    lastToken = newToken
}

/* ---- The state machine ---- */

/* The token is the index of the entry. A grant does not move the deadline, and keeps the waiter's shorter TTL.
 * Code: LeaseStateMachine/Queues/StateMachine+Queue.swift grant */
inline grant(c, newToken) {
    say("    claim %d is granted with token %d, and has %d left\n", c, newToken, claims[c].remaining);
    checkToken(newToken);
    claims[c].state = HOLDING;
    claims[c].token = newToken;
    holder = c
}

/* Code: LeaseStateMachine/Claims/StateMachine+Expiration.swift endClaim */
inline endClaim(c) {
    claims[c].state = ENDED;
    claims[c].remaining = 0;
    holder = (holder == c -> NOBODY : holder);
    checkClaim(c)
}

/* Grants a free lease to the first waiter. If this entry has already granted the lease, the next entry does it.
 * Claims are created in the order of the clients' numbers, so that is also the order of the queue.
 * Code: LeaseStateMachine/Queues/StateMachine+Queue.swift grantWaiters */
#ifdef WEAKEN_TWO_GRANTS_IN_ONE_ENTRY
#define mayEntryGrant true
#else
#define mayEntryGrant (lastToken < entryIndex)
#endif
inline grantFirstWaiter() {
    for (i : 0 .. CLIENTS - 1) {
        if
        :: holder == NOBODY && claims[i].state == WAITING && mayEntryGrant -> grant(i, entryIndex); reach(grant_from_queue)
        :: else
        fi
    }
}

/* A holder or a waiter expires at the first entry whose time has reached its deadline.
 * Code: LeaseStateMachine/Queues/StateMachine+Queue.swift recordExpirationsAndGrant
 * Code: LeaseStateMachine/Claims/StateMachine+Expiration.swift recordDueExpirations endExpiredClaim */
#define isLive(c) (claims[c].state == WAITING || claims[c].state == HOLDING)
inline recordExpirationsAndGrant() {
    for (i : 0 .. CLIENTS - 1) {
        claims[i].remaining = minus(claims[i].remaining, uncommitted.elapsed);
        if
        :: isLive(i) && claims[i].remaining == 0 ->
            say("    claim %d expires\n", i);
            reachIf(holder == i, expiration);
            endClaim(i)
        :: else
        fi
    }
    grantFirstWaiter()
}

/* A new claim holds the lease with the full TTL, or waits with the shorter TTL. A repeated acquire extends nothing.
 * Code: LeaseStateMachine/Claims/StateMachine+Acquire.swift acquire addClaim
 * Code: LeaseStateMachine/Requests/StateMachine+Deduplication.swift answerDuplicate */
inline applyAcquire(c) {
    if
    :: claims[c].state == NONE && holder == NOBODY ->
        claims[c].ttl = TTL;
        claims[c].remaining = TTL;
        grant(c, entryIndex);
        reach(immediate_grant)
    :: claims[c].state == NONE && holder != NOBODY ->
        claims[c].state = WAITING;
        claims[c].ttl = WAITING_TTL;
        claims[c].remaining = WAITING_TTL;
        say("    claim %d waits, and has %d left\n", c, WAITING_TTL)
    :: else -> reach(repeated_acquire)
    fi
}

/* Every copy of a renewal extends a live claim. The first renewal of a holder that has waited gives it the full TTL.
 * Code: LeaseStateMachine/Claims/StateMachine+Commands.swift renew extend
 * Code: LeaseStateMachine/Claims/ClaimStore.swift extendDeadline */
inline applyRenewal(c) {
    if
    :: isLive(c) ->
        reachIf(holder == c && claims[c].remaining < TTL, renewal);
        reachIf(holder == c && claims[c].ttl < TTL, full_ttl_after_waiting);
        claims[c].ttl = (holder == c -> TTL : claims[c].ttl);
        claims[c].remaining = max(claims[c].remaining, claims[c].ttl);
        say("    claim %d is extended, and has %d left\n", c, claims[c].remaining)
    :: else
    fi
}

/* Code: LeaseStateMachine/Claims/StateMachine+Commands.swift release endClaimAndGrantWaiters */
inline applyRelease(c) {
    if
    :: isLive(c) ->
        say("    claim %d is released\n", c);
        reachIf(holder == c, release);
        endClaim(c);
        grantFirstWaiter()
    :: else
    fi
}

/* One entry ends the holder's claim, and grants the lease to a waiter. The outcome is stored, even if it is a refusal, so a
 * later copy of the request has no effect.
 * Code: LeaseStateMachine/Claims/StateMachine+ForcedEnd.swift transfer
 * Code: LeaseStateMachine/Apply/StateMachine.swift executeOnce recordOutcome */
#ifdef WEAKEN_REFUSAL_NOT_STORED
#define isTransferNew(c) (clients[c].successor != NOBODY)
#else
#define isTransferNew(c) (clients[c].successor != NOBODY && claims[c].transferOutcome == NONE)
#endif
inline applyTransfer(c) {
    nextHolder = clients[c].successor;
    if
    :: isTransferNew(c) && holder == c && claims[nextHolder].state == WAITING ->
        say("    claim %d is transferred\n", c);
        claims[c].transferOutcome = TRANSFERRED;
        endClaim(c);
#ifdef WEAKEN_TRANSFER_KEEPS_TOKEN
        grant(nextHolder, claims[c].token);
#else
        grant(nextHolder, entryIndex);
#endif
        reach(transfer);
        reachIf(nextHolder == 2 && claims[1].state == WAITING, transfer_past_waiter)
    :: isTransferNew(c) && holder == c && claims[nextHolder].state != WAITING ->
        say("    the transfer is refused, because claim %d does not wait\n", nextHolder);
        claims[c].transferOutcome = REFUSED
    :: else
    fi
}

/* An attempt is answered only when its entry is committed, with the state of the claim after that entry.
 *
 * The response "waiting" proves an extension only for a renewal, because an earlier attempt of an acquire may have created the
 * claim. The model drops all other responses. They can only make a client stop, which it may do at any time anyway.
 * Code: LeaseStateMachine/Claims/StateMachine+Commands.swift status
 * Code: LeaseholdClientCore/Leases/ClientCore+Queue.swift enqueue */
#ifdef WEAKEN_RETRY_COUNTS_AS_EXTENSION
#define provesExtension(c, a) true
#else
#define provesExtension(c, a) (attempt(c, a).command == RENEW)
#endif
inline respond(c) {
    for (i : 0 .. ATTEMPTS - 1) {
        if
        :: attempt(c, i).stage != APPENDED
        :: attempt(c, i).stage == APPENDED ->
            if
            :: claims[c].state == HOLDING ->
                attempt(c, i).stage = ANSWERED_HOLDING;
                attempt(c, i).remaining = claims[c].remaining
            :: claims[c].state == WAITING && provesExtension(c, i) -> attempt(c, i).stage = ANSWERED_WAITING
            :: else -> clearAttempt(c, i)
            fi;
            attempt(c, i).command = NONE
        fi
    }
}

/* ---- The client ---- */

/* Code: LeaseholdWire/Client/ServerHello.swift ValidityRule deadline */
#ifdef WEAKEN_NO_DRIFT_ALLOWANCE
#define allowForDrift(time) (time)
#else
#define allowForDrift(time) ((time) * SLOW / FAST)
#endif
#define MAX_AGE allowForDrift(TTL)

/* The cluster has confirmed that the claim holds the lease, for `time` from a request that the client sent `requestAge` ago.
 * An older confirmation never shortens the validity. During a transfer, the client ignores confirmations. Unlike the libraries,
 * the model lets a confirmation revive a validity that has ended. That only adds runs.
 * Code: LeaseholdClientCore/Leases/LeaseTable.swift apply extend
 * Code: LeaseholdClientCore/Requests/ClientCore+Acquires.swift handleGrant
 * Code: LeaseholdClientCore/Leases/ClientCore+Queue.swift handleQueuedGrant */
#ifdef WEAKEN_CONFIRMATION_DURING_TRANSFER
#define acceptsConfirmation(c) true
#else
#define acceptsConfirmation(c) (clients[c].phase != TRANSFERRING)
#endif
inline confirm(c, time, requestAge) {
    if
    :: acceptsConfirmation(c) && allowForDrift(time) > requestAge ->
        reachIf(clients[c].phase == UNCONFIRMED, validity_after_refused_transfer);
        reachIf(claims[c].token == CLIENTS, validity_of_last_grant);
        clients[c].validity = max(clients[c].validity, allowForDrift(time) - requestAge);
        clients[c].phase = HELD;
        clients[c].sinceExtension = 0;
        say("    its lease is valid for %d\n", clients[c].validity);
        checkOverlap(c);
        checkClaim(c)
    :: else
    fi
}

inline send(c, a, newCommand) {
    clearAttempt(c, a);
    attempt(c, a).stage = SENT;
    attempt(c, a).command = newCommand
}

/* The client stops its work, and then releases its claim. A waiter leaves the queue in the same way.
 * Code: LeaseholdClientCore/Workflows/Tenures/TenureValidity.swift release */
inline stop(c) {
    clients[c].phase = STOPPED;
    clients[c].validity = 0;
    clients[c].sinceExtension = 0;
    for (i : 0 .. ATTEMPTS - 1) { clearAttempt(c, i) }
    skip
}

/* A holder counts from before its request.
 * Code: LeaseholdClientCore/Leases/ClientCore+Renewal.swift handleRenewal */
inline handleHolding(c, a) {
    say("client %d gets the response \"holding, %d left\" to a request of age %d\n", c, attempt(c, a).remaining,
        attempt(c, a).age);
#ifdef WEAKEN_COUNT_FROM_RESPONSE
    confirm(c, attempt(c, a).remaining, 0);
#else
    confirm(c, attempt(c, a).remaining, attempt(c, a).age);
#endif
    clearAttempt(c, a)
}

/* A waiter notes when it has sent its last confirmed renewal. Until then, it counts from its first acquire.
 * Code: LeaseholdClientCore/Leases/LeaseTable.swift recordWaiting */
inline handleWaiting(c, a) {
    say("client %d gets the response \"waiting\" to a request of age %d\n", c, attempt(c, a).age);
    clients[c].sinceExtension = min(clients[c].sinceExtension, attempt(c, a).age);
    clearAttempt(c, a)
}

/* A notice of a grant can be of any age. It names the claim's present TTL, which counts from the last known extension.
 * Code: LeaseholdClientCore/Leases/ClientCore+Queue.swift followGrantNotices provenState
 * Code: LeaseholdClientCore/Requests/ClientCore+FollowedClaims.swift acceptGrant
 * Code: LeaseholdReplica/Proposals/Replica+Apply.swift grantNotice */
inline handleNotice(c) {
    say("client %d gets the notice of its grant with TTL %d; its last extension has age %d\n", c, claims[c].ttl,
        clients[c].sinceExtension);
#if defined(WEAKEN_FULL_TTL_FOR_WAITER)
    confirm(c, TTL, clients[c].sinceExtension);
#elif defined(WEAKEN_COUNT_FROM_NOTICE)
    confirm(c, claims[c].ttl, 0);
#else
    confirm(c, claims[c].ttl, clients[c].sinceExtension);
#endif
    reachIf(isValid(c), grant_by_notice)
}

/* This is no rule of Leasehold, and only saves states. A client whose claim has ended, and that can never get a validity again,
 * has no further effect. So the model makes all such clients equal. */
#define hasAttempt(c) (attempt(c, 0).stage != NONE || attempt(c, ATTEMPTS - 1).stage != NONE)
#define mayUseNotice(c) (clients[c].phase == ACQUIRING && clients[c].sinceExtension < MAX_AGE)
#define isCounting(c) (clients[c].validity > 0 || hasAttempt(c) || mayUseNotice(c))
inline forgetIfFinished(c) {
    if
    :: claims[c].state == ENDED && (claims[c].token == 0 || !isCounting(c)) ->
        stop(c);
        clients[c].successor = NOBODY;
        claims[c].ttl = 0;
        claims[c].token = 0;
        claims[c].transferOutcome = NONE
    :: else
    fi
}

/* ---- The log ---- */

inline clearEntry() {
    uncommitted.command = NONE;
    uncommitted.client = 0;
    uncommitted.elapsed = 0
}

/* Code: LeaseholdReplica/Proposals/Replica+Apply.swift applyCommitted
 * Code: LeaseStateMachine/Apply/StateMachine.swift apply applyEmpty */
inline commit() {
    say("the entry is committed\n");
    requester = uncommitted.client;
    recordExpirationsAndGrant();
    if
    :: uncommitted.command == ACQUIRE -> applyAcquire(requester)
    :: uncommitted.command == RENEW -> applyRenewal(requester)
    :: uncommitted.command == RELEASE -> applyRelease(requester)
    :: uncommitted.command == TRANSFER -> applyTransfer(requester)
    :: uncommitted.command == PULSE
    fi;
    respond(requester);
    for (j : 0 .. CLIENTS - 1) { forgetIfFinished(j) }
    clearEntry();
    /* Only the order of tokens matters. So an index that has not become a token is used again, which keeps the state finite. */
    entryIndex = lastToken + 1
}

/* Rules 2 and 3 of the log's clock: it advances with the leader's monotonic clock, but a gap counts as MAX_STEP at most.
 * After one TTL every claim has expired, so the model does not count further.
 * Code: Raft/Log/LogClock.swift LogClock advance */
inline readClock() {
    logClock = min(logClock + min(sinceReading, MAX_STEP), TTL);
    sinceReading = 0
}

/* The leader reads its clock after the request has arrived, and stamps the entry with that time.
 * Code: LeaseholdServer/Loop/Server.swift runLoop
 * Code: Raft/RaftNode.swift propose */
#define canAppend (hasLeader && uncommitted.command == NONE)
inline append(newCommand, c) {
#ifdef WEAKEN_STALE_READING
    if :: newCommand == PULSE -> readClock() :: else fi;
#else
    readClock();
#endif
    uncommitted.command = newCommand;
    uncommitted.client = c;
    uncommitted.elapsed = logClock;
    logClock = 0;
    say(", and appends an entry with a log time of +%d\n", uncommitted.elapsed);
#if !LATE_COMMITS
    commit()
#endif
}

/* Without a leader, log time stands still. The next leader may have the uncommitted entry and commit it, or may not have it. */
inline loseLeader() {
    say("the leader fails\n");
    hasLeader = false;
    logClock = 0;
    sinceReading = 0
}

/* Another copy of the lost entry's request can still reach the next leader. */
inline loseEntry() {
    say("the uncommitted entry is lost\n");
    for (i : 0 .. ATTEMPTS - 1) {
        if
        :: attempt(uncommitted.client, i).stage == APPENDED -> attempt(uncommitted.client, i).stage = SENT
        :: else
        fi
    }
    clearEntry();
    reach(entry_lost)
}

/* Rule 1 of the log's clock: a new leader starts it at the time of the last entry in its log.
 * Code: Raft/Roles/LeaderState.swift LeaderState logClock */
inline electLeader() {
    say("a new leader is elected\n");
    hasLeader = true;
#ifdef WEAKEN_CLOCK_FROM_DATE
    /* The leader adds the difference between its own date and the date of the last entry. Its date is ahead. */
    logClock = TTL;
    say("    by its date, %d have passed since the last entry\n", logClock);
#else
    logClock = 0;
#endif
    reachIf(holder != NOBODY && isValid(holder), failover_during_validity);
    reachIf(uncommitted.command != NONE, entry_inherited)
}

/* ---- The processes ----
 *
 * Any enabled step can come next, and no step has to. So a client can pause for any number of ticks between two steps, and a
 * message can be late or lost.
 */

/* All clients are alike, so the model numbers them in the order in which the cluster creates their claims. */
#define isInOrder(c) (c == 0 || claims[minus(c, 1)].state != NONE)

/* Everything that a client does, except for its attempts of acquires and renewals. */
#define me _pid
active [CLIENTS] proctype Program() {
    do
    :: d_step {
        claims[me].state != NONE && clients[me].phase != STOPPED ->
        say("client %d stops, and sends a release\n", me);
        stop(me);
        forgetIfFinished(me)
    }
    :: d_step { clients[me].phase == ACQUIRING && claims[me].token != 0 -> handleNotice(me) }

    /* The validity is suspended before the transfer is sent. The holder can name any other claim, even a future one.
     * Code: LeaseholdClientCore/Leases/ClientCore+Transfer.swift transfer
     * Code: LeaseholdClientCore/Leases/LeaseTable.swift beginTransfer */
    :: atomic {
        isValid(me) && clients[me].successor == NOBODY ->
        clients[me].phase = TRANSFERRING;
        if
        :: clients[me].successor = (me + 1) % CLIENTS
        :: CLIENTS > 2 -> clients[me].successor = (me + 2) % CLIENTS
        fi;
        say("client %d sends a transfer to claim %d\n", me, clients[me].successor)
    }
    /* After a refusal, the next confirmation makes the lease valid again. After any other result, the client can only stop.
     * Code: LeaseholdClientCore/Leases/ClientCore+Transfer.swift resolveTransfer */
    :: d_step {
        clients[me].phase == TRANSFERRING && claims[me].transferOutcome == REFUSED ->
        say("client %d learns that its transfer was refused\n", me);
        clients[me].phase = UNCONFIRMED;
#ifndef WEAKEN_REFUSAL_NOT_STORED
        /* No copy of this request can take effect any more, so the model forgets it. The client may try another transfer. */
        clients[me].successor = NOBODY;
        claims[me].transferOutcome = NONE
#endif
    }

    /* A copy of any request that the client may have sent can reach the leader at any later time, and any number of times.
     * The client does not wait for the response to such a copy. A copy that finds nothing to do acts like a pulse. */
    :: d_step {
        canAppend && clients[me].phase == ACQUIRING && claims[me].state == NONE && isInOrder(me) ->
        say("the leader gets a copy of client %d's acquire", me);
        append(ACQUIRE, me)
    }
    :: d_step {
        canAppend && isLive(me) ->
        say("the leader gets a copy of client %d's renewal", me);
        append(RENEW, me)
    }
    :: d_step {
        canAppend && isLive(me) && clients[me].phase == STOPPED ->
        say("the leader gets client %d's release", me);
        append(RELEASE, me)
    }
    :: d_step {
        canAppend && isLive(me) && clients[me].successor != NOBODY ->
        say("the leader gets client %d's transfer", me);
        append(TRANSFER, me)
    }
    od
}

/* Each instance follows one attempt of an acquire or a renewal, from the client to the log and back. The instances come after
 * those of Program, so their process IDs begin at CLIENTS. */
#define sender (_pid % CLIENTS)
#define slot (_pid / CLIENTS - 1)
active [CLIENTS * ATTEMPTS] proctype Sender() {
    do
    /* A new attempt replaces the previous one at any time, as after a timeout. The model omits attempts for a claim that has
     * ended, because they act like a pulse.
     * Code: LeaseholdClientCore/Requests/ClientCore+Attempts.swift sendIfPossible retry
     * Code: LeaseholdClientCore/Leases/ClientCore+Renewal.swift startRenewals */
    :: d_step {
        (clients[sender].phase == NONE || clients[sender].phase == ACQUIRING) && claims[sender].state != ENDED ->
        say("client %d sends an acquire\n", sender);
        clients[sender].phase = ACQUIRING;
        send(sender, slot, ACQUIRE)
    }
    :: d_step {
        isLive(sender) && clients[sender].phase != STOPPED && clients[sender].phase != TRANSFERRING ->
        say("client %d sends a renewal\n", sender);
        send(sender, slot, RENEW)
    }
    :: d_step {
        canAppend && attempt(sender, slot).stage == SENT && isInOrder(sender) ->
        say("the leader gets client %d's request", sender);
        attempt(sender, slot).stage = APPENDED;
        append(attempt(sender, slot).command, sender)
    }
    :: d_step { attempt(sender, slot).stage == ANSWERED_HOLDING -> handleHolding(sender, slot) }
    :: d_step { attempt(sender, slot).stage == ANSWERED_WAITING -> handleWaiting(sender, slot) }
    od
}

active proctype Cluster() {
    do
    /* Code: LeaseholdReplica/Proposals/Replica+Proposals.swift proposePulse */
    :: d_step { canAppend -> say("the leader has no request"); append(PULSE, 0) }
#if LATE_COMMITS
    :: d_step { hasLeader && uncommitted.command != NONE -> commit() }
    :: d_step { !hasLeader && uncommitted.command != NONE -> loseEntry() }
#endif
    :: d_step { hasLeader -> loseLeader() }
    :: d_step { !hasLeader -> electLeader() }
    od
}

/* ---- True time ---- */

/* A client's clock also counts while the client is paused.
 * Code: LeaseholdClientCore/Workflows/Tenures/TenureValidity.swift heldUntil */
inline advanceClient(c, units) {
    say("    the clock of client %d advances by %d\n", c, units);
    clients[c].validity = minus(clients[c].validity, units);
    clients[c].sinceExtension = (clients[c].phase == ACQUIRING -> min(clients[c].sinceExtension + units, MAX_AGE) : 0);
    for (i : 0 .. ATTEMPTS - 1) {
        if
        :: attempt(c, i).stage != NONE && attempt(c, i).age + units < MAX_AGE -> attempt(c, i).age = attempt(c, i).age + units
        :: else -> clearAttempt(c, i)  /* Its response could give no validity any more. Copies of the request live on. */
        fi
    }
    forgetIfFinished(c)
}

/* The leader reads its clock at each tick, unless it is paused. All gaps above MAX_STEP are alike. */
inline advanceLeader(units, isPaused) {
    say("    the clock of the leader advances by %d\n", units);
    reachIf(sinceReading + units > MAX_STEP, long_leader_pause);
    sinceReading = min(sinceReading + units, MAX_STEP);
    if
    :: isPaused -> say("    the leader is paused, and does not read its clock\n")
    :: else -> readClock()
    fi
}

/* In each tick, each clock chooses its rate again. */
inline tickClient(c) {
    if
    :: d_step { isCounting(c) -> advanceClient(c, SLOW) }
    :: d_step { isCounting(c) -> advanceClient(c, FAST) }
    :: !isCounting(c)
    fi
}

active proctype Time() {
    do
    :: atomic {
        say("a tick of true time passes\n");
        if
        :: d_step { hasLeader -> advanceLeader(SLOW, false) }
        :: d_step { hasLeader -> advanceLeader(FAST, false) }
        :: d_step { hasLeader && LEADER_PAUSES -> advanceLeader(SLOW, true) }
        :: d_step { hasLeader && LEADER_PAUSES -> advanceLeader(FAST, true) }
        :: !hasLeader
        fi;
        tickClient(0);
        tickClient(1);
#if CLIENTS > 2
        tickClient(2)
#endif
    }
    od
}
