import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import type { Ballot, VoteAnswer } from '../../core/membership/epoch-vote.js';
import { initialMembership, type Membership } from '../../core/membership/membership.js';
import { encodeMembership } from '../../core/membership/membership-record.js';
import { openMemoryEngine, type OpenedMemoryEngine } from '../../testing/memory-engine.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { EpochKeeper, knownFrom } from './epoch-keeper.js';

const memberOf = (node: string): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${node[0]}`),
  region: 'local',
  host: node,
  port: 1,
  weight: 1,
});
const FIRST = initialMembership(['a1', 'b1', 'c1'].map(memberOf), 3, 'zone');
const epochNumbered = (epoch: number): Membership => ({ ...FIRST, epoch });
const ballot = (round: number): Ballot => ({ round, attempt: '00'.repeat(8) });
const VALUE = new Uint8Array([1, 2, 3]);

/** One keeper on a machine that can lose power. */
class Machine {
  readonly clock = new SimClock();
  readonly disk = new SimDisk(this.clock, new SeededRandom(4));
  opened!: OpenedMemoryEngine;
  keeper!: EpochKeeper;
  isDirectoryKnown = true;
  readonly adopted: number[] = [];

  constructor() {
    this.start();
  }

  start(): void {
    this.opened = openMemoryEngine({ disk: this.disk, clusterId: 'c', nodeId: 'a1' });
    const { engine } = this.opened;
    this.keeper = new EpochKeeper({
      engine,
      self: nodeId('a1'),
      founding: FIRST,
      isDirectoryKnown: () => this.isDirectoryKnown,
      store: (record, _from, _to, settled) => engine.write([record], settled),
      onAdopted: (_from, to) => this.adopted.push(to.epoch),
    });
  }

  powerLoss(): void {
    this.disk.crash();
    this.disk.powerLoss();
    this.start();
  }

  get follows(): { epoch: number; hash: string } {
    return { epoch: this.keeper.epoch, hash: this.keeper.known!.hash };
  }

  promise(round: number): VoteAnswer['kind'][] {
    const answers: VoteAnswer['kind'][] = [];
    this.keeper.promise(this.follows, ballot(round), ({ kind }) => answers.push(kind));
    return answers;
  }

  adopt(epoch: number): (Error | 'done')[] {
    const settled: (Error | 'done')[] = [];
    this.keeper.adopt(encodeMembership(epochNumbered(epoch)), (error) => settled.push(error ?? 'done'));
    return settled;
  }
}

describe('[M24] a vote', () => {
  it('is on disk before anybody hears of it, and binds the node after a power cut', () => {
    const machine = new Machine();
    machine.clock.advance(100);
    const promised = machine.promise(5);
    expect(promised).toEqual([]); // no response until the promise is durable
    machine.clock.advance(100);
    expect(promised).toEqual(['granted']);
    machine.powerLoss();
    expect(machine.promise(4)).toEqual(['refused']);
    const accepted: VoteAnswer['kind'][] = [];
    machine.keeper.accept(machine.follows, ballot(5), VALUE, ({ kind }) => accepted.push(kind));
    machine.clock.advance(100);
    expect(accepted).toEqual(['granted']);
    machine.powerLoss();
    expect(machine.keeper.vote).toEqual({ promised: ballot(5), accepted: { ballot: ballot(5), value: VALUE } });
  });

  it('does not bind the node if a power cut destroyed it, since no answer was given', () => {
    const machine = new Machine();
    machine.clock.advance(100);
    const promised = machine.promise(5);
    machine.powerLoss();
    machine.clock.advance(100);
    expect(promised).toEqual([]);
  });

  it('is for the epoch after that of the node, by number and by hash', () => {
    const machine = new Machine();
    const answers: VoteAnswer['kind'][] = [];
    const note = ({ kind }: VoteAnswer): void => void answers.push(kind);
    machine.keeper.promise({ ...machine.follows, epoch: 2 }, ballot(1), note);
    machine.keeper.promise({ ...machine.follows, hash: 'another' }, ballot(1), note);
    machine.keeper.accept({ ...machine.follows, epoch: 0 }, ballot(1), VALUE, note);
    expect(answers).toEqual(['elsewhere', 'elsewhere', 'elsewhere']);
  });

  it('is not cast by a node that does not know whether its disk is the right one, nor by one that may have forgotten votes', () => {
    const machine = new Machine();
    machine.isDirectoryKnown = false;
    expect(machine.promise(1)).toEqual(['abstains']);
    machine.isDirectoryKnown = true;
    machine.keeper.enterDoubt();
    machine.clock.advance(100);
    expect(machine.promise(1)).toEqual(['abstains']);
    machine.powerLoss();
    expect(machine.promise(1)).toEqual(['abstains']);
    machine.keeper.recordVoteStatus(nodeId('b1'), false);
    machine.keeper.recordVoteStatus(nodeId('c1'), true);
    expect(machine.keeper.isInDoubt).toBe(true);
    machine.keeper.recordVoteStatus(nodeId('c1'), false);
    expect(machine.keeper.isInDoubt).toBe(false);
    const promised = machine.promise(1);
    machine.clock.advance(100);
    expect(promised).toEqual(['granted']);
    machine.powerLoss();
    expect(machine.keeper.isInDoubt).toBe(false);
  });
});

describe('[M25] an epoch', () => {
  it('is entered once it is on disk, never left for a lower one, and clears the last vote', () => {
    const machine = new Machine();
    machine.promise(3);
    machine.clock.advance(100);
    const settled = machine.adopt(2);
    expect([machine.keeper.epoch, settled]).toEqual([1, []]);
    machine.clock.advance(100);
    expect([machine.keeper.epoch, settled, machine.adopted]).toEqual([2, ['done'], [2]]);
    expect(machine.keeper.vote.promised).toBe(null);
    expect(machine.adopt(1)).toEqual(['done']);
    expect(machine.adopt(2)).toEqual(['done']);
    expect(machine.keeper.epoch).toBe(2);
    machine.powerLoss();
    expect(machine.keeper.epoch).toBe(2);
    // The initial membership no longer matters.
    expect(machine.keeper.known?.membership).toEqual(epochNumbered(2));
  });

  it('is the founding one with the lowest hash, of those that differ only in addresses, and keeps the vote on the next', () => {
    const onPort = (port: number): Membership => ({ ...FIRST, members: FIRST.members.map((member) => ({ ...member, port })) });
    const hashOf = (membership: Membership): string => knownFrom(encodeMembership(membership)).hash;
    const ports = Array.from({ length: 20 }, (_, i) => i + 2).toSorted((a, b) =>
      hashOf(onPort(a)) < hashOf(onPort(b)) ? -1 : 1,
    );
    const [lowest, highest] = [onPort(ports[0]!), onPort(ports.at(-1)!)];
    const machine = new Machine();
    const adopt = (membership: Membership): string => {
      machine.keeper.adopt(encodeMembership(membership), () => {});
      machine.clock.advance(100);
      return machine.keeper.known!.hash;
    };
    machine.clock.advance(100);
    machine.promise(5);
    machine.clock.advance(100);
    expect(adopt(lowest)).toBe(hashOf(lowest));
    expect(adopt(highest)).toBe(hashOf(lowest));
    expect(adopt({ ...onPort(1), members: FIRST.members.slice(1) })).toBe(hashOf(lowest));
    expect(machine.promise(4)).toEqual(['refused']);
    machine.powerLoss();
    expect([machine.keeper.known!.hash, machine.keeper.vote.promised]).toEqual([hashOf(lowest), ballot(5)]);
  });

  it('is the highest one if several are decided at once', () => {
    const machine = new Machine();
    machine.clock.advance(100);
    const all = [machine.adopt(2), machine.adopt(5), machine.adopt(3)];
    machine.clock.advance(100);
    expect([machine.keeper.epoch, machine.adopted]).toEqual([5, [2, 5]]);
    expect(all).toEqual([['done'], ['done'], ['done']]);
  });

  it('is not entered if the disk fails', () => {
    const machine = new Machine();
    machine.clock.advance(100);
    machine.disk.failSyncs(new Error('EIO'));
    const settled = machine.adopt(2);
    machine.clock.advance(1_000);
    expect(settled).toHaveLength(1);
    expect(settled[0]).toBeInstanceOf(Error);
    expect([machine.keeper.epoch, machine.adopted]).toEqual([1, []]);
  });
});
