/** Bugs in how session tokens, retry tokens and event ids work across regions. */
import { COORDINATOR, PREPARATION, type Mutant } from './mutant.js';

const SESSIONS = 'libs/store/src/node/regions/foreign-sessions.ts';
const FETCH = 'libs/store/src/node/regions/row-fetch.ts';
const SEEN = 'libs/store/src/core/causality/seen-row.ts';
const SPEC = 'libs/store-client/src/sessions-across-regions.spec.ts';
const CASSANDRA_SPEC = 'libs/cassandra-store/src/datacenter-sessions.spec.ts';

export const TOKEN_MUTANTS: readonly Mutant[] = [
  {
    name: 'foreign-token-reset-silently',
    breaks: 'G3: a token that the local quorum does not cover causes a fetch',
    file: SESSIONS,
    find: 'if (isComplete(first)) return use(first);',
    replace: 'if (!isBasis) return use(first);',
    foundBy: SPEC,
  },
  {
    name: 'token-region-ignored',
    breaks: 'G3: a token names its region',
    file: SEEN,
    find: 'return region === undefined ? isLinked : region !== ownTag;',
    replace: 'return region === undefined ? isLinked : region !== ownTag && !context.isEmpty;',
    foundBy: SPEC,
  },
  {
    name: 'blind-add-takes-foreign-token',
    breaks: 'G3: even the add of a new item reads first if its token is foreign',
    file: COORDINATOR,
    find: ' && !sessions.isForeign(seen)',
    replace: '',
    foundBy: SPEC,
  },
  {
    name: 'one-replica-serves-foreign-token',
    breaks: 'G3: a request with a foreign token begins with a quorum read',
    file: SESSIONS,
    find: 'readLocally(ANY_QUORUM, (first) => {',
    replace: 'readLocally(this.ports.rows.header(key).context.covers(seen.context) ? seen : ANY_QUORUM, (first) => {',
    foundBy: SPEC,
  },
  {
    name: 'foreign-token-asks-all-replicas',
    breaks: 'G3: a foreign token never fails with STORE_SESSION_AHEAD',
    file: SESSIONS,
    find: 'readLocally(ANY_QUORUM, (answer) => {',
    replace: 'readLocally(seen, (answer) => {',
    foundBy: SPEC,
  },
  {
    name: 'failed-fetch-unreported',
    breaks: 'G3: a response says so if the fetch has failed',
    file: SESSIONS,
    find: 'isFetched ? !isCovered(answer) : !isComplete(answer);',
    replace: '!isCovered(answer);',
    foundBy: SPEC,
  },
  {
    name: 'fetch-ignores-the-session',
    breaks: "G3: the token's region asks more replicas if its quorum lacks what the session has seen",
    file: FETCH,
    find: ', ...(seen && { seen }) }',
    replace: ' }',
    foundBy: SPEC,
  },
  {
    name: 'fetch-reads-one-replica',
    breaks: 'G3: a fetch returns what a quorum has',
    file: FETCH,
    find: "level === 'ALL' ? 'ALL' : 'QUORUM'",
    replace: "'ONE'",
    foundBy: SPEC,
  },
  {
    name: 'event-id-names-no-region',
    breaks: 'G3: an event id names its region',
    file: 'libs/store/src/node/rows/row-watch.ts',
    find: 'resumedRegion: resumed?.region,',
    replace: 'resumedRegion: this.ports.regionTag(),',
    foundBy: SPEC,
  },
  {
    name: 'recent-adds-not-superseded',
    breaks: "G4: a write supersedes the session's last adds of its item",
    file: PREPARATION,
    find: 'request.writtenBeforeMs === undefined\n',
    replace: 'false\n',
    foundBy: SPEC,
  },
  {
    name: 'adds-of-other-items-superseded',
    breaks: 'G4: a write never supersedes the missing dots of other items',
    file: 'libs/store/src/core/row/superseded-dots.ts',
    find: 'recent.filter((add) => add.item === item)',
    replace: 'recent',
    foundBy: SPEC,
  },
  {
    name: 'retry-begins-anew-abroad',
    breaks: 'G5: a retry begins anew only if every region has responded',
    file: SESSIONS,
    find: 'isSessionAhead && !isBasis',
    replace: 'isSessionAhead',
    foundBy: SPEC,
  },
  {
    name: 'retry-keeps-old-region',
    breaks: 'G3: a token that has writes of two regions names neither',
    file: SESSIONS,
    find: '{ ...terms.seen, region: undefined }',
    replace: 'terms.seen',
    foundBy: SPEC,
  },
  {
    name: 'resumed-batch-keeps-old-region',
    breaks: 'G3: a token that has writes of two regions names neither',
    file: 'libs/store-client/src/write-batch.ts',
    find: 'if (!isLost) run.seen = { ...run.seen, region: undefined };',
    replace: '',
    foundBy: SPEC,
  },
  {
    name: 'cassandra-trusts-foreign-stamp',
    breaks: "G3: a head's stamp proves nothing about another data centre",
    file: 'libs/cassandra-store/src/datacenter-sessions.ts',
    find: "{ consistency: 'EACH_QUORUM', timeoutMs }",
    replace: "{ consistency: 'LOCAL_QUORUM', timeoutMs }",
    foundBy: CASSANDRA_SPEC,
  },
  {
    name: 'cassandra-add-skipped-across-datacenters',
    breaks: 'G1: with several data centres, an add always writes',
    file: 'libs/cassandra-store/src/plan-write.ts',
    find: "(operation.kind === 'add' && inputs.rewritesFound)",
    replace: 'false',
    foundBy: CASSANDRA_SPEC,
  },
];
