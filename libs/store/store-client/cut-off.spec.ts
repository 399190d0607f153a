/**
 * Tests a zone whose gateway and node are cut off from the other zones, using the production node code in virtual time. Each
 * request must either fail correctly or succeed at its fallback level, early enough for the device to try another zone. A slow
 * zone must not be mistaken for one that is cut off.
 */
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { type ConsistencyLevel, type ListReply, type Operation, TriptychError } from '@app/contracts';
import { favorites } from '@app/store/testing';
import type { PendingWrite } from '@app/list-store';
import { ZoneA } from './testing/zone-a.js';
import { UncertainWrite } from '@app/list-store';

const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };
/** The guaranteed response time of 250 ms, minus the network time between the device and the gateway. */
const WITHIN_MS = 230;

interface Outcome {
  readonly said: string;
  readonly tookMs: number;
  readonly pending?: PendingWrite;
}

/** Zone a, with five films that are on every replica. */
class Zone extends ZoneA {
  #films = 0;

  constructor() {
    super();
    for (let film = 0; film < 5; film++) expect(this.now(this.write(`old-${film}`, ADD)).said).toBe('QUORUM');
    this.cluster.advance(7_000);
  }

  list = (level: ConsistencyLevel = 'QUORUM', fallback?: ConsistencyLevel): Observable<ListReply> =>
    this.store.list({ ...favorites('ann'), level, limit: 100, ...(fallback && { fallback }) }, this.contextOf());

  write = (
    item = `film-${this.#films++}`,
    operation = ADD,
    fallback?: ConsistencyLevel,
    pending?: PendingWrite,
  ): Observable<unknown> =>
    this.store.write(
      { ...favorites('ann'), level: 'QUORUM', item, operation, ...(fallback && { fallback }), ...(pending && { pending }) },
      this.contextOf(),
    );

  /** Starts a request whose outcome is read later. */
  begin(call$: Observable<unknown>): { outcome: Outcome | null } {
    const { clock } = this.cluster;
    const startMs = clock.monotonicMs();
    const begun: { outcome: Outcome | null } = { outcome: null };
    const end = (said: string, pending?: PendingWrite): void =>
      void (begun.outcome = { said, tookMs: clock.monotonicMs() - startMs, ...(pending && { pending }) });
    call$.subscribe({
      next: (reply) => {
        const { level, fallback } = (reply as ListReply).achieved;
        end(fallback ? `${level} instead` : level);
      },
      error: (error: unknown) =>
        end(
          error instanceof TriptychError ? error.code : String(error),
          error instanceof UncertainWrite ? error.pending : undefined,
        ),
    });
    return begun;
  }

  now(call$: Observable<unknown>): Outcome {
    const begun = this.begin(call$);
    this.cluster.clock.runUntil(() => begun.outcome !== null, 5_000);
    return begun.outcome!;
  }
}

const REQUESTS: Record<string, (zone: Zone) => Observable<unknown>> = {
  'a list': (zone) => zone.list(),
  'a linearizable list': (zone) => zone.list('LINEARIZABLE'),
  'an add': (zone) => zone.write(),
  'a removal': (zone) => zone.write('old-1', REMOVE),
  'a list that may be of one replica': (zone) => zone.list('QUORUM', 'ONE'),
  'an add that one replica may take': (zone) => zone.write(undefined, ADD, 'ONE'),
};

describe('a zone that is cut off', () => {
  describe.each(Object.keys(REQUESTS))('%s', (name) => {
    const request = REQUESTS[name]!;
    const allowed = name.includes('one replica')
      ? ['ONE instead']
      : ['STORE_QUORUM_UNAVAILABLE', ...(name === 'an add' ? ['STORE_WRITE_UNCERTAIN'] : [])];

    it('is answered in time when it is the first of all', () => {
      const zone = new Zone();
      zone.cutOff();
      const { said, tookMs } = zone.now(request(zone));
      expect(allowed).toContain(said);
      expect(tookMs).toBeLessThan(WITHIN_MS);
    });

    it('is answered in time at any moment of the cut, at much traffic and little', () => {
      for (const gapMs of [7, 90, 1_100]) {
        const zone = new Zone();
        zone.cutOff();
        const begun: { outcome: Outcome | null }[] = [];
        for (let passedMs = 0; passedMs < 6_000; passedMs += gapMs) {
          begun.push(zone.begin(request(zone)));
          zone.cluster.advance(gapMs);
        }
        zone.cluster.advance(2_500);
        expect(
          new Set(begun.map(({ outcome }) => outcome?.said).filter((said) => said === undefined || !allowed.includes(said))),
        ).toEqual(new Set());
        expect(Math.max(...begun.map(({ outcome }) => outcome!.tookMs))).toBeLessThan(WITHIN_MS);
      }
    });

    it('succeeds within 500 ms after it is healed', () => {
      for (const cutMs of [50, 700, 5_000, 30_000]) {
        const zone = new Zone();
        zone.cutOff();
        for (let passedMs = 0; passedMs < cutMs; passedMs += 50) {
          zone.begin(request(zone));
          zone.cluster.advance(50);
        }
        zone.heal();
        zone.cluster.advance(400);
        const { said, tookMs } = zone.now(request(zone));
        expect(said).toMatch(/^(QUORUM|LINEARIZABLE)$/);
        expect(tookMs).toBeLessThan(100);
      }
    });
  });

  it('refuses a write before it has an effect, as soon as it can know', () => {
    const zone = new Zone();
    zone.cutOff();
    zone.now(zone.list());
    expect(zone.now(zone.write('x', ADD)).said).toBe('STORE_QUORUM_UNAVAILABLE');
    expect(zone.cluster.locally('a1', 'ann')).not.toContain('x');
  });

  it('returns the delta of a write of unknown outcome, which has one effect when continued elsewhere', () => {
    const zone = new Zone();
    zone.cutOff();
    const { said, pending } = zone.now(zone.write('x', ADD));
    expect([said, pending?.item]).toEqual(['STORE_WRITE_UNCERTAIN', 'x']);
    const again = zone.now(zone.write('x', ADD, undefined, pending));
    expect([again.said, again.tookMs < WITHIN_MS]).toEqual(['STORE_WRITE_UNCERTAIN', true]);
    zone.heal();
    zone.cluster.advance(1_000);
    expect(zone.now(zone.write('x', ADD, undefined, pending)).said).toBe('QUORUM');
    expect(zone.now(zone.write('x', REMOVE)).said).toBe('QUORUM');
    zone.cluster.advance(20_000);
    for (const node of zone.cluster.nodes) expect(zone.cluster.locally(node, 'ann')).not.toContain('x');
  });
});

describe('a watcher of a list in a zone', () => {
  function listening(zone: Zone): { readonly heard: string[]; readonly leave: () => void } {
    const heard: string[] = [];
    const subscription = zone.store
      .watch(favorites('ann'), zone.contextOf(Infinity))
      .subscribe({
        next: (event) =>
          heard.push(
            event.kind === 'full'
              ? `${event.items.length} films`
              : event.changes.map(({ kind, item }) => `${kind} ${item}`).join(' + '),
          ),
        error: ({ code }: TriptychError) => heard.push(code),
      });
    zone.cluster.advance(100);
    return { heard, leave: () => subscription.unsubscribe() };
  }

  it('that is cut off gets an error, and so does a new one', () => {
    const zone = new Zone();
    const before = listening(zone);
    zone.cutOff();
    zone.cluster.advance(7_000);
    const late = listening(zone);
    zone.cluster.advance(4_500);
    expect([before.heard, late.heard]).toEqual([['5 films', 'STORE_QUORUM_UNAVAILABLE'], ['STORE_QUORUM_UNAVAILABLE']]);
  });

  it.each(['crash', 'stop'] as const)('whose node fails (%s) gets the next film and nothing else', (how) => {
    const zone = new Zone();
    const { heard, leave } = listening(zone);
    zone.transport[how]('a1');
    zone.cluster.advance(2_000);
    expect(zone.now(zone.write('x', ADD)).said).toBe('QUORUM');
    zone.cluster.advance(100);
    expect(heard).toEqual(['5 films', 'added x']);
    leave();
  });
});

describe('a zone that is only slow is not taken for cut off', () => {
  /** Starts requests every 25 ms for 6 s, and returns their failures. */
  function troublesOf(zone: Zone): string[] {
    const begun: { outcome: Outcome | null }[] = [];
    for (let passedMs = 0; passedMs < 6_000; passedMs += 25) {
      for (const request of [zone.list(), zone.write()]) begun.push(zone.begin(request));
      zone.cluster.advance(25);
    }
    zone.cluster.advance(5_000);
    return begun.map(({ outcome }) => outcome?.said ?? 'nothing').filter((said) => said !== 'QUORUM');
  }

  it('messages of a zone take ten times as long', () => {
    const zone = new Zone();
    const { network } = zone.cluster;
    for (const other of ['b1', 'c1']) {
      network.degrade('a1', other, { latencyMs: [10, 20], loss: 0, duplication: 0 });
      network.degrade(other, 'a1', { latencyMs: [10, 20], loss: 0, duplication: 0 });
    }
    expect(troublesOf(zone)).toEqual([]);
  });

  it('both other replicas answer after a quarter of a second, but probes at once', () => {
    const zone = new Zone();
    const { network } = zone.cluster;
    const { clock } = zone.cluster;
    // Simulate slow disks in processes that are otherwise responsive.
    network.hold = ({ isReply, kind }) => isReply && (kind === 'applied' || kind === 'digest');
    const releasing = (): void => {
      const { hold } = network;
      network.release();
      network.hold = hold;
      clock.after(250, releasing);
    };
    clock.after(250, releasing);
    const begun = [zone.list(), zone.write(), zone.write('old-1', REMOVE)].map((request) => zone.begin(request));
    zone.cluster.advance(1_500);
    expect(begun.map(({ outcome }) => outcome?.said)).toEqual(['QUORUM', 'QUORUM', 'QUORUM']);
  });

  it.each([5, 100, 1_000, 20_000])(
    'the one zone that is left is blocked for a moment, with the third dead for %i ms',
    (deadForMs) => {
      for (const stallMs of [200, 600, 1_200]) {
        const zone = new Zone();
        const begun: { outcome: Outcome | null }[] = [];
        const keepAsking = (forMs: number): void => {
          for (let passedMs = 0; passedMs < forMs; passedMs += 25) {
            for (const request of [zone.list(), zone.write(), zone.list('LINEARIZABLE')]) begun.push(zone.begin(request));
            zone.cluster.advance(25);
          }
        };
        keepAsking(200);
        zone.transport.crash('b1');
        keepAsking(deadForMs);
        zone.cluster.network.stop('c1');
        zone.transport.stop('c1');
        keepAsking(stallMs);
        zone.cluster.network.goOn('c1');
        zone.transport.goOn('c1');
        keepAsking(500);
        zone.cluster.advance(3_000);
        expect(new Set(begun.map(({ outcome }) => outcome?.said))).toEqual(new Set(['QUORUM', 'LINEARIZABLE']));
      }
    },
  );

  describe.each(['lost', 'full', 'nearly full'])('with a %s disk', (disk) => {
    it.each([
      ['a1', 'b1'],
      ['b1', 'a1'],
      ['b1', 'c1'],
    ])('on %s, while %s is blocked for a moment', (impaired, blocked) => {
      const zone = new Zone();
      const { cluster, transport } = zone;
      if (disk === 'full') cluster.fillDisk(impaired);
      else if (disk === 'nearly full') cluster.node(impaired).room.setLevel('spent');
      else {
        cluster.loseDisk(impaired);
        cluster.start(impaired);
      }
      cluster.advance(4_000);
      cluster.clock.after(2_000, () => [cluster.network, transport].forEach((links) => links.stop(blocked)));
      cluster.clock.after(2_800, () => [cluster.network, transport].forEach((links) => links.goOn(blocked)));
      expect(troublesOf(zone)).toEqual([]);
    });
  });

  it('a link that loses packets gets the time that this usually takes', () => {
    const zone = new Zone();
    const { network } = zone.cluster;
    const stall = (forMs: number): void => {
      network.hold = ({ from, to }) => from === 'a1' || to === 'a1';
      for (const node of ['b1', 'c1']) zone.transport.stop(node);
      zone.cluster.advance(forMs);
      network.release();
      for (const node of ['b1', 'c1']) zone.transport.goOn(node);
    };
    // Simulate occasional retransmissions of 200 ms. The client may mistake the first few for a partition.
    for (let stalls = 0; stalls < 3; stalls++) {
      zone.begin(zone.list());
      stall(200);
      zone.cluster.advance(300);
    }
    for (let stalls = 0; stalls < 5; stalls++) {
      const begun = [zone.list(), zone.write()].map((request) => zone.begin(request));
      stall(200);
      zone.cluster.advance(300);
      expect(begun.map(({ outcome }) => outcome?.said)).toEqual(['QUORUM', 'QUORUM']);
    }
  });
});
