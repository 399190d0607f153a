/** Bugs in pull rounds and in the replication watermark (libs/store/src/node/regions/README.md). */
import type { Mutant } from './mutant.js';

const REGIONS = 'libs/store/src/node/regions';
const ROUNDS = `${REGIONS}/pull-rounds.ts`;
const SOURCE = `${REGIONS}/pull-source.ts`;
const COMPARISON = `${REGIONS}/region-comparison.ts`;
const QUORUMS = 'libs/store/src/core/regions/watermark.ts';
const PARTS = 'libs/store/src/node/node-parts.ts';
const ROUNDS_SPEC = `${REGIONS}/pull-rounds.spec.ts`;
const WATERMARKS_SPEC = `${REGIONS}/watermarks.spec.ts`;

export const PULL_MUTANTS: readonly Mutant[] = [
  {
    name: 'regions-never-pull',
    breaks: 'G7: pull rounds repair what shipping has lost',
    file: COMPARISON,
    find: 'concatMap((leaves) => this.#pullLeaves(leaves)),',
    replace: '',
    foundBy: ROUNDS_SPEC,
    test: 'pull a row that exceeds one message',
  },
  {
    name: 'an-empty-outbox-moves-the-watermark',
    breaks: 'G7: only pull rounds move the watermark',
    file: `${REGIONS}/region-parts.ts`,
    find: '...this.pulls.stats(region),',
    replace:
      '...this.pulls.stats(region), ...(this.shipping.stats(region).outboxWrites === 0 && { watermarkMs: this.ports.clock.wallMs() }),',
    foundBy: WATERMARKS_SPEC,
    test: 'although the outbox that held the add is empty',
  },
  {
    name: 'a-round-asks-one-source',
    breaks: 'G7: a round pulls from a read quorum',
    file: ROUNDS,
    find: "replicasRequired('QUORUM', ring.replicationFactor)",
    replace: '1',
    foundBy: WATERMARKS_SPEC,
    test: 'with one source',
  },
  {
    name: 'a-round-counts-a-source-without-a-vote',
    breaks: 'G7: a source without a vote does not count',
    file: SOURCE,
    find: ' || !slotSync.hasVoteForAll(slots)',
    replace: '',
    foundBy: WATERMARKS_SPEC,
    test: 'if a source has lost its vote',
  },
  {
    name: 'a-round-counts-a-damaged-source',
    breaks: 'G7: a source with damaged rows does not count',
    file: SOURCE,
    find: 'slots[namesOf(key).slot] === 0',
    replace: 'true',
    foundBy: WATERMARKS_SPEC,
    test: 'if a source has a damaged row',
  },
  {
    name: 'a-round-counts-a-former-replica',
    breaks: 'G7: a source must be in the epoch of the round',
    file: COMPARISON,
    find: '{ ...request(), epoch }',
    replace: 'request()',
    foundBy: WATERMARKS_SPEC,
    test: 'if its sources are former replicas',
  },
  {
    name: 'a-round-spans-two-epochs',
    breaks: 'G7: all sources of a round are in one epoch',
    file: COMPARISON,
    find: '{ ...request(), epoch }',
    replace: '{ ...request(), epoch: region.ring.epoch }',
    foundBy: WATERMARKS_SPEC,
    test: 'if its sources are in two epochs',
  },
  {
    name: 'a-round-ignores-the-new-ring',
    breaks: 'G7: a round needs both replica sets during a membership change',
    file: QUORUMS,
    find: 'this.#needs = rings.map(',
    replace: 'this.#needs = rings.slice(0, 1).map(',
    foundBy: 'libs/store/src/core/regions/watermark.spec.ts',
  },
  {
    name: 'a-round-is-dated-at-its-end',
    breaks: 'G7: a node records when its round began',
    file: ROUNDS,
    find: 'roundTimes.set(this.region.clusterId, startMs)',
    replace: 'roundTimes.set(this.region.clusterId, clock.wallMs())',
    foundBy: WATERMARKS_SPEC,
    test: 'acknowledged during a round',
  },
  {
    name: 'one-replica-sets-the-watermark',
    breaks: 'G7: the watermark needs a quorum of every replica set',
    file: QUORUMS,
    find: '[quorum - 1]',
    replace: '[0]',
    foundBy: WATERMARKS_SPEC,
    test: 'needs two replicas',
  },
  {
    name: 'a-round-report-never-expires',
    breaks: 'G7: a round time does not outlive its disk',
    file: `${REGIONS}/watermarks.ts`,
    find: ' && nowMs - askedAtMs < WATERMARK_REPORT_VALID_MS',
    replace: '',
    foundBy: WATERMARKS_SPEC,
    test: 'needs two replicas',
  },
  {
    name: 'a-round-time-survives-a-sync',
    breaks: 'G7: a node drops its round time when it loses data or gains slots',
    file: 'libs/store/src/node/node-layers.ts',
    find: 'onUnsynced: () => roundTimes.drop(),',
    replace: '',
    foundBy: WATERMARKS_SPEC,
    test: 'does not count a node that',
  },
  {
    name: 'a-round-time-survives-damage',
    breaks: 'G7: a node drops its round time when it finds damage',
    file: PARTS,
    find: '      rows.roundTimes.drop();\n',
    replace: '',
    foundBy: WATERMARKS_SPEC,
    test: 'does not count a node that',
  },
  {
    name: 'a-round-time-survives-a-new-table',
    breaks: 'G7: a node drops its round time when it gains tables',
    file: `${REGIONS}/round-times.ts`,
    find: '!stored.tables.includes(table)',
    replace: 'false',
    foundBy: WATERMARKS_SPEC,
    test: 'cannot activate yet',
  },
  {
    name: 'another-region-counts-for-a-rebuild',
    breaks: 'G8: votes are regional',
    file: 'libs/store/src/node/repair/slot-sync.ts',
    find: 'needed: isEarly ? 1 : needed',
    replace: 'needed: isEarly ? 1 : needed - (this.ports.view.membership.regions?.links.length ?? 0)',
    foundBy: ROUNDS_SPEC,
    test: 'do not restore the vote',
  },
];
