/** Bugs in the recovery from a process crash. */
import { SEEDS, type Mutant } from './mutant.js';

const TRUST = 'libs/store/src/node/storage/table-trust.ts';
const TRUST_SPEC = 'libs/store/src/node/storage/table-trust.spec.ts';
const RECOVERY = 'libs/store/src/node/storage/table-recovery.ts';
const ENGINE = 'libs/store/src/node/storage/log-engine.ts';
const CONTRACT = 'libs/store/src/testing/memory-engine.spec.ts';

export const RECOVERY_MUTANTS: readonly Mutant[] = [
  {
    name: 'table-trusted-after-a-power-loss',
    breaks: 'S15: the table is rebuilt after the machine has restarted',
    file: TRUST,
    find: 'if (now.boot !== before.boot) return',
    replace: 'if (now.boot === undefined) return',
    foundBy: SEEDS,
  },
  {
    name: 'table-trusted-after-a-remount',
    breaks: 'S15: the table is rebuilt after its file system was mounted again',
    file: TRUST,
    find: 'if (now.mount !== before.mount) return',
    replace: 'if (now.mount === undefined) return',
    foundBy: TRUST_SPEC,
  },
  {
    name: 'table-trusted-after-a-failed-write',
    breaks: 'S15: the table is rebuilt after a storage failure',
    file: ENGINE,
    find: '    if (this.failure === null && !this.isFull) this.trust.storageFailed();\n',
    replace: '',
    foundBy: CONTRACT,
  },
  {
    name: 'table-trusted-after-a-reported-write-back-failure',
    breaks: 'S15: the table is rebuilt if the process ended during its final sync, which may have failed',
    file: ENGINE,
    find: "this.trust.revoke('the process ended while",
    replace: "void ('the process ended while",
    foundBy: TRUST_SPEC,
  },
  {
    name: 'tail-replayed-from-too-late',
    breaks: 'S15: every batch that the table lacks is replayed',
    file: RECOVERY,
    find: 'replayLog(disk, segments, lsn, (mutations) => table.apply(mutations)',
    replace: 'replayLog(disk, segments, lsn + 1, (mutations) => table.apply(mutations)',
    foundBy: CONTRACT,
  },
  {
    name: 'table-ahead-of-the-log',
    breaks: 'S15: the table is rebuilt if it holds a batch that the log lacks',
    file: RECOVERY,
    find: 'writtenLsn: Math.max(lsn, checkpointLsn)',
    replace: 'writtenLsn: checkpointLsn',
    foundBy: CONTRACT,
  },
  {
    name: 'periodic-tail-taken-for-durable',
    breaks: 'F12: what a node shows after a crash survives a later power loss',
    file: RECOVERY,
    find: 'durableLsn: cutsTail ? 0 : lsn',
    replace: 'durableLsn: lsn',
    foundBy: TRUST_SPEC,
  },
  {
    name: 'crash-loop-on-a-table',
    breaks: 'S15: a table that keeps killing the process is rebuilt',
    file: TRUST,
    find: '[...this.#crashesAtMs, Math.floor(this.wallMs)]',
    replace: '[Math.floor(this.wallMs)]',
    foundBy: CONTRACT,
  },
];
