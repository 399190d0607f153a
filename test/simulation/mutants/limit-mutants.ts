/** Bugs in lists with limits. The rules are those of libs/services/retention/README.md. */
import type { Mutant } from './mutant.js';

const CONTRACT_SPEC = 'libs/store/store-client/list-store-over-cluster.spec.ts';
const CLUSTER_SPEC = 'libs/services/retention/over-cluster.spec.ts';
const STORE_SPEC = 'libs/services/retention/limited-store.spec.ts';
const SWEEP_SPEC = 'libs/services/retention/limit-sweep.spec.ts';
const SEEDS = 'test/simulation/mutants/limit-seeds.ts';

export const LIMIT_MUTANTS: readonly Mutant[] = [
  {
    name: 'limits-evicts-later-write',
    breaks: 'F36: an eviction names only the versions that were judged',
    file: 'libs/store/store-client/retention.ts',
    find: '.filter(isJudged).map(asRead)',
    replace: '',
    foundBy: CONTRACT_SPEC,
  },
  {
    name: 'limits-evicts-after-weak-read',
    breaks: 'F36: only a quorum read can evict',
    file: 'libs/services/retention/trim.ts',
    find: ' || weak !== undefined',
    replace: '',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-add-does-not-refresh',
    breaks: 'F37: the add of an existing item writes a cell',
    file: 'libs/store/src/node/replication/delta-preparation.ts',
    find: '(mayBeRemoved || refreshAtMs !== undefined)',
    replace: 'mayBeRemoved',
    foundBy: SEEDS,
  },
  {
    name: 'limits-update-loses-to-expiry',
    breaks: 'F37: an update writes a cell',
    file: 'libs/store/src/core/row/plan-update.ts',
    find: 'refreshAtMs !== undefined && shown !== null',
    replace: 'false',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-refresh-redates-fields',
    breaks: 'F37: a carried field keeps its time',
    file: 'libs/store/src/core/row/refresh.ts',
    find: '({ ...field, bases:',
    replace: '({ ...field, ...stamp, bases:',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-age-of-shown-version',
    breaks: "F38: an item's age is that of its latest version",
    file: 'libs/store/src/node/replication/coordinator.ts',
    find: 'writtenAtMs: dates.next().value!',
    replace: 'writtenAtMs: found.writtenAtMs',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-expires-by-own-clock',
    breaks: 'F39: a process does not trust its own clock',
    file: 'libs/services/retention/agreed-time.ts',
    find: 'Math.round(this.clock.monotonicMs() + this.#offsetMs!)',
    replace: 'this.clock.wallMs()',
    foundBy: SEEDS,
  },
  {
    name: 'limits-dated-by-coordinator',
    breaks: "F39: a coordinator's clock does not date a refresh",
    file: 'libs/store/src/node/replication/delta-preparation.ts',
    find: 'hlc: stamp,',
    replace: 'hlc: date,',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-trusts-two-distant-clocks',
    breaks: 'F39: two clocks must agree',
    file: 'libs/services/retention/agreed-time.ts',
    find: 'adopt(APART_MAX_MS)',
    replace: 'adopt(Infinity)',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-removal-uncovers-excess',
    breaks: 'F40: a write to an existing item trims first',
    file: 'libs/services/retention/limited-store.ts',
    find: 'if (mayBeExcess(found, nowMs, total)) return required$;',
    replace: '',
    foundBy: STORE_SPEC,
  },
  {
    name: 'limits-adds-never-trim',
    breaks: 'F40: adds keep the excess bounded',
    file: 'libs/services/retention/limited-store.ts',
    find: '> trimAbove',
    replace: '> Infinity',
    foundBy: CLUSTER_SPEC,
  },
  {
    name: 'limits-end-with-the-application',
    breaks: 'F41: the last published limits stand',
    file: 'libs/services/privacy/published-limits.ts',
    find: ' || stands(one, all)',
    replace: '',
    foundBy: SWEEP_SPEC,
  },
  {
    name: 'limits-outlive-their-canary',
    breaks: 'F41: a process without limits renews its declaration too',
    file: 'libs/services/privacy/published-limits.ts',
    find: '{}).pipe(renew)',
    replace: '{})',
    foundBy: SWEEP_SPEC,
  },
  {
    name: 'limits-restore-undoes-evictions',
    breaks: 'F31: a restore leaves out evicted items',
    file: 'libs/data-tools/backup/restore/logged-evictions.ts',
    find: '? -1 : 1',
    replace: '? -1 : 0',
    foundBy: 'libs/data-tools/backup/restore/restore-lists.spec.ts',
    test: 'tells evicted',
  },
  {
    name: 'limits-lease-never-ends',
    breaks: 'F41: published limits lapse beside an older release',
    file: 'libs/services/privacy/published-limits.ts',
    find: '< LEASE_MS',
    replace: '< Infinity',
    foundBy: SWEEP_SPEC,
  },
];
