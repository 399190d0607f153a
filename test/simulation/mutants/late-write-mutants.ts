/** Bugs in the store and the wire protocol that let an abandoned write undo a later one. */
import { type Mutant, WRITE } from './mutant.js';

const ABANDONED_SEEDS = 'test/simulation/mutants/abandoned-seeds.ts';
const ABANDONED_SPEC = 'libs/store/src/node/replication/abandoned-writes.spec.ts';
const RELAY = 'libs/store/src/node/replication/write-relay.ts';

export const LATE_WRITE_MUTANTS: readonly Mutant[] = [
  {
    name: 'own-copy-stored-at-once',
    breaks: 'C7: a coordinator stores a write only after another zone has',
    file: WRITE,
    find: 'if (!needsOthers) this.#release();',
    replace: 'this.#release();',
    foundBy: ABANDONED_SEEDS,
  },
  {
    name: 'hints-stored-at-once',
    breaks: 'C7: a coordinator stores hints only after another zone has the write',
    file: WRITE,
    find: 'if (this.#withheld === null) this.ports.storeHints(',
    replace: 'if (node !== this.ports.self) this.ports.storeHints(',
    foundBy: ABANDONED_SPEC,
  },
  {
    name: 'own-zone-counts-as-another',
    breaks: 'C7: a second replica in the coordinator’s zone waits too',
    file: WRITE,
    find: 'if (view.zoneOf(node) === view.zone) local.push(node);',
    replace: 'void [view, node];',
    foundBy: ABANDONED_SPEC,
  },
  {
    name: 'replica-applies-an-expired-write',
    breaks: 'C8: a replica rejects a write that arrives after its deadline',
    file: 'libs/store/src/node/replication/peer-answers.ts',
    find: 'this.clock.monotonicMs() >= deadlineMs',
    replace: 'deadlineMs < 0',
    foundBy: ABANDONED_SEEDS,
  },
  {
    name: 'coordinator-sends-an-expired-write',
    breaks: 'C8: a coordinator rejects a COMMIT that it reads after its deadline',
    file: WRITE,
    find: 'if (leftMs <= 0) return this.#end({ error: expiredWrite() });',
    replace: '',
    foundBy: ABANDONED_SEEDS,
  },
  {
    name: 'write-expires-between-healthy-zones',
    breaks: 'C8: a write that has begun has time to reach every healthy replica',
    file: WRITE,
    find: 'Math.max(timeoutMs, SHORTEST_WRITE_MS)',
    replace: 'timeoutMs',
    foundBy: ABANDONED_SPEC,
  },
  {
    name: 'unconfirmed-write-not-relayed',
    breaks: 'C9: a replica relays a write that its coordinator does not confirm',
    file: RELAY,
    find: 'for (const page of pagesOf(relayed)) this.#send(node, page);',
    replace: 'void [node, relayed];',
    foundBy: ABANDONED_SPEC,
  },
  {
    name: 'delay-gives-time-back',
    breaks: 'C8: the time that a request spends in transit counts towards its deadline',
    file: 'libs/wire/src/server-session.ts',
    find: 'nowMs - delayMs',
    replace: 'nowMs',
    foundBy: 'libs/wire/src/late-requests.spec.ts',
  },
  {
    name: 'dead-connection-closed-normally',
    breaks: 'C8: a dead connection is reset, so that the kernel discards its frames',
    file: 'libs/wire/src/frame-link.ts',
    find: "details), 'reset');",
    replace: "details), 'destroy');",
    foundBy: 'libs/wire/src/adapters/dead-connection.spec.ts',
  },
];
