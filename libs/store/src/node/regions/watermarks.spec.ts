import { describe, expect, it } from 'vitest';
import { tokenIndexKey } from '../../core/row/token-index.js';
import { STORED_TABLES } from '@app/contracts';
import { stopLocalRepair, WithoutShipping } from '../../testing/without-shipping.js';

const NODES = ['a1', 'b1', 'c1'];
/** Long enough for two rounds in which a source times out. */
const ROUNDS_MS = 35_000;

/** Returns regions with a watermark, and a later add that only a1 and b1 of `us` have. */
function afterUncrossedAdd() {
  const world = new WithoutShipping();
  world.catchUp();
  stopLocalRepair(world.us, 'c1');
  stopLocalRepair(world.eu);
  world.us.add('ann', 'x', { via: 'a1' });
  return { world, us: world.us, eu: world.eu, addedAtMs: world.clock.wallMs() };
}

function damage(world: WithoutShipping, region: string, node: string): void {
  expect(world.region(region).rot(node, 'ann', 'x')).toBe(true);
  world.region(region).touch(node, 'ann');
}

describe('[G7] a round is incomplete', () => {
  function expectStalled(world: WithoutShipping, addedAtMs: number): void {
    world.advance(ROUNDS_MS);
    expect(NODES.flatMap((node) => world.eu.locally(node, 'ann'))).toEqual([]);
    expect(world.linkAt().watermarkMs).toBeLessThan(addedAtMs);
    expect(world.linkAt().incompleteRounds).toBeGreaterThan(0);
  }

  it('with one source, although the outbox that held the add is empty', () => {
    const { world, us, addedAtMs } = afterUncrossedAdd();
    us.crash('a1');
    us.crash('b1');
    expectStalled(world, addedAtMs);
    us.start('b1');
    world.catchUp();
    expect(world.eu.locally('a1', 'ann').concat(world.eu.locally('b1', 'ann'))).toContain('x');
  });

  it('if a source has lost its vote', () => {
    const { world, us, addedAtMs } = afterUncrossedAdd();
    us.loseDisk('a1');
    us.start('a1');
    world.wan.down('us/b1');
    expectStalled(world, addedAtMs);
    expect(us.node('a1').standing).toBe('lost-disk');
  });

  it('if a source has a damaged row, whose absence from its tree makes it look equal', () => {
    const { world, addedAtMs } = afterUncrossedAdd();
    world.wan.down('us/b1');
    world.advance(100);
    damage(world, 'us', 'a1');
    expectStalled(world, addedAtMs);
  });

  it("while a source's token index lacks a row", () => {
    const { world, us, addedAtMs } = afterUncrossedAdd();
    world.wan.down('us/b1');
    us.table('a1').apply([{ key: tokenIndexKey({ table: 'favorites', row: 'ann' }), value: null }]);
    world.clock.runUntil(() => world.linkAt().watermarkMs! >= addedAtMs, 10 * ROUNDS_MS);
    expect(NODES.flatMap((node) => world.eu.locally(node, 'ann'))).toContain('x');
  });

  /** Replaces a1 and then b1 of `us`. Both keep running in their last epochs, and `eu` knows only the first ring. */
  function afterTwoReplacements() {
    const world = new WithoutShipping();
    const { us } = world;
    world.catchUp();
    world.loses = ({ kind }) => kind === 'ring' || kind === 'compare';
    // Both new nodes must exist before the first isolation, or a1 would learn the later epochs from b2.
    const replacements = ['a1', 'b1'].map((old) => ({ old, member: us.memberOf(us.newNode(old[0]!)) }));
    for (const { old, member } of replacements) {
      us.isolate(old);
      const { epoch } = us.membership;
      us.beginChange({ kind: 'replace', node: us.memberOf(old).node, member }, { via: 'c1' });
      expect(world.clock.runUntil(() => us.membership.epoch === epoch + 2 && us.isSettled, 120_000)).toBe(true);
      world.wan.down(`us/${member.node}`);
    }
    world.wan.down('us/c1');
    us.add('ann', 'x');
    return { world, addedAtMs: world.clock.wallMs() };
  }

  it('if its sources are former replicas', () => {
    const { world, addedAtMs } = afterTwoReplacements();
    world.loses = ({ kind, from }) => kind === 'ring' && from === 'us/b1';
    expectStalled(world, addedAtMs);
  });

  it('if its sources are in two epochs, each of which was the latest known at the time', () => {
    const { world, addedAtMs } = afterTwoReplacements();
    const ringEpoch = (): number => world.eu.node('a1').regions.links.all[0]!.ring!.epoch;
    const firstEpoch = ringEpoch();
    world.loses = ({ kind, from }) => kind === 'ring' && from === 'us/b1';
    world.advance(ROUNDS_MS);
    // After an incomplete round, a1 is compared twice, a second apart. Hold the second response until b1's ring is known.
    let [comparedAtMs, isHolding] = [-Infinity, false];
    world.wan.hold = ({ kind, from, to }) => {
      if (kind !== 'compared' || from !== 'us/a1' || to !== 'eu/a1') return false;
      const sinceMs = world.clock.monotonicMs() - comparedAtMs;
      comparedAtMs = world.clock.monotonicMs();
      isHolding ||= sinceMs > 500 && sinceMs < 1_500;
      return isHolding;
    };
    expect(world.clock.runUntil(() => isHolding, 60_000)).toBe(true);
    world.loses = ({ kind, from }) => kind === 'ring' && from === 'us/a1';
    expect(world.clock.runUntil(() => ringEpoch() > firstEpoch, 9_000)).toBe(true);
    world.wan.release();
    world.advance(8_000);
    expect(world.linkAt().roundAtMs).toBeLessThan(addedAtMs);
  });

  it('while the source has rows of a table that this region cannot activate yet', () => {
    const older = STORED_TABLES.filter(({ name }) => !name.startsWith('user-'));
    let isUpgraded = false;
    const tablesOf = (region: string) => (node: string) => (region === 'eu' && node === 'c1' && !isUpgraded ? older : undefined);
    const world = new WithoutShipping({ cluster: (region) => ({ tablesOf: tablesOf(region) }) });
    const { us, eu } = world;
    const key = { table: 'user-sets', row: 'ann' };
    us.node('a1').members.demandFeatures();
    world.catchUp();
    const operation = { kind: 'add', value: new Uint8Array(0) } as const;
    const { delta } = us.run(us.node('a1').prepare({ ...key, item: 'x', operation }, us.context()));
    us.run(us.node('a1').commit({ ...key, delta: delta! }, us.context()));
    const addedAtMs = world.clock.wallMs();
    world.advance(ROUNDS_MS);
    expect(NODES.map((node) => eu.node(node).rows.header(key).itemCount)).toEqual([0, 0, 0]);
    expect(world.linkAt().watermarkMs).toBeLessThan(addedAtMs);
    expect(world.linkAt().pullProblem).toContain('table user-sets');

    // The older release skipped the table in its rounds, so its round time does not survive the upgrade.
    expect(world.linkAt('c1').roundAtMs).toBeGreaterThan(addedAtMs);
    isUpgraded = true;
    world.cut('us', 'eu');
    eu.restart('c1');
    world.advance(3_000);
    expect(world.linkAt('c1').roundAtMs).toBeNull();
    world.heal();
    world.catchUp();
    expect(eu.node('a1').rows.header(key).itemCount).toBe(1);
  });
});

describe('[G7] the watermark', () => {
  it('never passes a write that is acknowledged during a round and has not been pulled', () => {
    const world = new WithoutShipping();
    const addedAtMs: number[] = [];
    for (let user = 0; user < 100; user++) {
      world.us.add(`user-${user}`, 'x');
      addedAtMs.push(world.clock.wallMs());
      world.advance(250);
      const watermarkMs = world.linkAt().watermarkMs ?? 0;
      const copies = (owner: number): number => NODES.flatMap((node) => world.eu.locally(node, `user-${owner}`)).length;
      expect(addedAtMs.filter((atMs, owner) => atMs < watermarkMs && copies(owner) < 2)).toEqual([]);
    }
    expect(world.linkAt().watermarkMs).toBeGreaterThan(addedAtMs[20]!);
  });

  it('needs two replicas, of which neither has lost its disk since it pulled', () => {
    const { world, eu, addedAtMs } = afterUncrossedAdd();
    world.loses = ({ from }) => from === 'eu/b1' || from === 'eu/c1';
    world.advance(20_000);
    expect(world.linkAt('a1').roundAtMs).toBeGreaterThan(addedAtMs);
    expect(world.linkAt('b1').watermarkMs).toBeLessThan(addedAtMs);

    eu.loseDisk('a1');
    world.advance(10_000);
    world.loses = ({ from }) => from === 'eu/c1';
    world.advance(20_000);
    expect(world.linkAt('b1').roundAtMs).toBeGreaterThan(addedAtMs);
    expect(world.linkAt('b1').watermarkMs).toBeLessThan(addedAtMs);
  });

  it('outlives the other region and a restart of every node', () => {
    const world = new WithoutShipping();
    world.catchUp();
    world.destroy('us');
    world.advance(3_000);
    const { watermarkMs } = world.linkAt();
    for (const node of NODES) world.eu.shutDown(node);
    world.advance(1_000);
    world.start('eu');
    world.advance(5_000);
    expect(NODES.map((node) => world.linkAt(node).watermarkMs)).toEqual([watermarkMs, watermarkMs, watermarkMs]);
    expect(watermarkMs).not.toBeNull();
  });

  it.each<[string, (world: WithoutShipping) => void]>([
    ['finds damage', (world) => damage(world, 'eu', 'a1')],
    ['gains slots', ({ eu }) => eu.removeNode(eu.addNode('a'))],
    [
      'starts on a copy of its disk',
      ({ eu }) => {
        eu.restoreDisk('a1', eu.snapshotDisk('a1'), 'copy');
        eu.start('a1');
      },
    ],
  ])('does not count a node that %s, even after a local repair', (_, harm) => {
    const world = new WithoutShipping();
    world.us.add('ann', 'x');
    world.catchUp();
    world.catchUp();
    world.destroy('us');
    expect(world.linkAt().roundAtMs).not.toBeNull();
    harm(world);
    world.advance(15_000);
    expect(world.eu.node('a1').stats()).toMatchObject({ damagedRows: 0, slotSync: { waitingSlots: 0 } });
    expect(world.linkAt().roundAtMs).toBeNull();
  });
});
