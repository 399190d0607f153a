import type { AdminCall, GatewayReport, StoreReport } from '@app/admin-api';
import { nodeId, type RingMember, zoneId } from '@app/contracts';
import { ringOf, type Survival, type Token } from '@app/store';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { credentialLines } from './credentials.js';
import { pendingOf, workerChangesOf } from './findings.js';
import { IDLE_STORE } from '../../../../test/support/idle-store.js';
import { lastBackupLine, lastBackupOf, productionLines } from './process-table.js';
import { type Survey, surveyCluster } from './survey.js';
import { stopVerdict, survivalVerdict, verdictLines } from './verdicts.js';

const SLOT_COUNT = 4_096;
const firstTokenOfSlot = (slot: number): Token => (BigInt(slot) << 52n) as Token;

const FAULTS = ['silent', 'full', 'syncing', 'damaged', 'not-ready'] as const;

/** The zone of a process is the letter before the first digit in its name. a1-w2 is a further worker of a1. */
interface World {
  readonly members?: readonly string[];
  readonly next?: readonly string[] | null;
  readonly replicationFactor?: number;
  readonly survive?: Survival;
  readonly gateways?: readonly string[];
  readonly faults?: Readonly<Record<string, (typeof FAULTS)[number] | 'at-reserve'>>;
  /** `x>y` means that x reports that it cannot reach y. */
  readonly cuts?: readonly string[];
  /** `x>y` means that x holds hints for y. */
  readonly hints?: readonly string[];
}

const THREE = ['a1', 'b1', 'c1'];
const GATEWAYS = ['gateway-a1', 'gateway-b1', 'gateway-c1'];
const hostIn = (name: string): string => name.replace(/-w\d$/, '');
const zoneOf = (name: string) => zoneId(hostIn(name).at(-2)!);
const workerOf = (name: string) => hostIn(name) !== name && { workerOf: nodeId(hostIn(name)) };
const membersOf = (names: readonly string[]): RingMember[] =>
  names.map((name) => ({
    node: nodeId(name),
    zone: zoneOf(name),
    region: 'r',
    host: 'h',
    port: 1,
    weight: 1,
    ...workerOf(name),
  }));
const processOf = (name: string, role: ProcessRecord['role']): ProcessRecord => {
  const place = { zone: zoneOf(name), region: 'r', host: `${zoneOf(name)}.example`, port: 3000, adminPort: 1 };
  return { name, role, ...place, dataDirectory: null, pid: null, state: 'running', since: '', exit: null, ...workerOf(name) };
};

function surveyOf(world: World): Survey {
  const { members = THREE, next = null, replicationFactor = 3, survive = 'zone', gateways = GATEWAYS } = world;
  const { faults = {}, cuts = [], hints = [] } = world;
  const nodes = [...new Set([...members, ...(next ?? [])])];
  const reach = (from: string, to: string): 'up' | 'down' => (cuts.includes(`${from}>${to}`) ? 'down' : 'up');
  const store = (name: string): StoreReport => ({
    replicationFactor,
    notReadyReason: faults[name] === 'not-ready' ? 'it is cut off' : null,
    problems: faults[name] === 'at-reserve' ? [{ kind: 'disk-reserve', detail: '' }] : [],
    storage: { state: faults[name] === 'full' ? 'failed' : 'open', failure: null, durableLsn: 0 },
    store: {
      ...IDLE_STORE,
      damagedRows: faults[name] === 'damaged' ? 2 : 0,
      slotSync: { ...IDLE_STORE.slotSync, waitingSlots: faults[name] === 'syncing' ? 7 : 0 },
      hints: {
        ...IDLE_STORE.hints,
        targets: Object.fromEntries(nodes.map((to) => [to, { waitingCount: hints.includes(`${name}>${to}`) ? 5 : 0 }])),
      },
      membership: { ...IDLE_STORE.membership, survive, members: membersOf(members), next: next && membersOf(next) },
    },
    peers: Object.fromEntries(nodes.filter((to) => to !== name).map((to) => [to, { state: reach(name, to) }])),
  });
  const gateway = (name: string): GatewayReport => ({
    notReadyReason: faults[name] ? 'it awaits a restore' : null,
    store: { circuits: [], nodes: nodes.map((node) => ({ node, connection: reach(name, node) })) },
  });
  const reports = <T>(names: readonly string[], reportOf: (name: string) => T) =>
    new Map(names.filter((name) => faults[name] !== 'silent').map((name) => [name, reportOf(name)]));
  const processes = [...nodes.map((name) => processOf(name, 'store')), ...gateways.map((name) => processOf(name, 'gateway'))];
  const record = { format: 1, clusterId: 'films', zones: 3, nodesPerZone: 1, replicationFactor, supervisor: null, processes };
  return { record, stores: reports(nodes, store), gateways: reports(gateways, gateway) };
}

const summaryOf = (world: World): string => survivalVerdict(surveyOf(world)).summary;
const stopLines = (world: World, ...targets: string[]): string[] => verdictLines(stopVerdict(surveyOf(world), targets));

describe('the verdict of status', () => {
  it('says what is missing and what to do', () => {
    expect(verdictLines(survivalVerdict(surveyOf({})))).toEqual(['survives the loss of any zone']);
    expect(verdictLines(survivalVerdict(surveyOf({ faults: { b1: 'silent' }, cuts: ['a1>b1'] })))).toEqual([
      'b1 does not respond',
      '  check that it is running on b.example, and that its admin port is reachable. If it is permanently lost, run npx triptych members replace b1',
      'does not survive the loss of zone a or zone c',
    ]);
    expect(verdictLines(survivalVerdict(surveyOf({ cuts: ['a1>b1'] })))).toEqual([
      'a1 cannot reach b1',
      expect.stringContaining('check the network'),
      'does not survive the loss of zone c',
    ]);
    expect(summaryOf({ faults: { a1: 'full', b1: 'damaged' } })).toBe('some lists may be unavailable now');
  });

  it('is negative if adds fail for lack of room, or would fail without a zone, but lets a host stop for a larger disk', () => {
    const verdictOf = (faults: World['faults']) => survivalVerdict(surveyOf({ faults }));
    const two = { a1: 'at-reserve', b1: 'at-reserve' } as const;
    expect(verdictOf(two)).toMatchObject({ ok: false, summary: 'adds fail now for lack of room on a1, b1' });
    expect(verdictOf({ a1: 'at-reserve', b1: 'silent' }).summary).toBe('adds fail now for lack of room on a1');
    expect(verdictOf({ a1: 'at-reserve' })).toMatchObject({
      ok: false,
      summary: 'does not survive the loss of zone b or zone c, because adds would fail for lack of room on a1',
    });
    expect(stopLines({ faults: two }, 'a')).toEqual(['ok to stop a1, gateway-a1, but adds may fail for lack of room on b1']);
  });

  it.each([
    ['service', 'calls to a service fail'],
    ['migration', 'writes fail'],
  ])('is qualified if a ready gateway has a %s problem', (kind, effect) => {
    const survey = surveyOf({});
    const report = { ...survey.gateways.get('gateway-b1'), problems: [{ kind, detail: '' }] };
    const gateways = new Map([...survey.gateways, ['gateway-b1', report] as const]);
    expect(survivalVerdict({ ...survey, gateways }).summary).toBe(
      `survives the loss of any zone, except that ${effect} on gateway-b1`,
    );
  });

  it('is negative if all zones are partitioned, if two are silent, and if none responds', () => {
    const cuts = THREE.flatMap((from) => THREE.map((to) => `${from}>${to}`));
    expect(summaryOf({ cuts })).toBe('some lists may be unavailable now');
    expect(summaryOf({ faults: { b1: 'silent', c1: 'silent' } })).toBe('some lists may be unavailable now');
    expect(summaryOf({ faults: { a1: 'silent', b1: 'silent', c1: 'silent' } })).toBe(
      'cannot tell, because no store node responds',
    );
  });

  it('names a gateway that is not ready, and fails once only one zone has a ready gateway', () => {
    const one = survivalVerdict(surveyOf({ faults: { 'gateway-a1': 'not-ready' } }));
    expect(one).toMatchObject({ ok: true, findings: [{ detail: 'gateway-a1 is not ready: it awaits a restore' }] });
    expect(summaryOf({ faults: { 'gateway-a1': 'not-ready', 'gateway-b1': 'silent' } })).toBe(
      'does not survive the loss of zone c',
    );
  });

  it('judges a cluster against the loss that it was created to survive', () => {
    const oneZone: World = { members: ['a1', 'a2', 'a3'], gateways: ['gateway-a1'], faults: { a2: 'syncing' } };
    expect(summaryOf({ ...oneZone, survive: 'node', faults: {} })).toMatch(/^survives the loss of any store node/);
    expect(summaryOf({ ...oneZone, survive: 'node' })).toBe('does not survive the loss of node a1 or node a3');
    expect(summaryOf({ ...oneZone, survive: 'nothing' })).toMatch(/^serves all lists/);
  });

  it('is negative if no store node responds, or the cluster has not bootstrapped', () => {
    const silent = surveyOf({ faults: { a1: 'silent', b1: 'silent', c1: 'silent' } });
    expect(survivalVerdict(silent)).toMatchObject({ ok: false, summary: 'cannot tell, because no store node responds' });
    expect(stopVerdict(silent, ['gateway-a1']).ok).toBe(false);
    const stores = new Map([['a1', { notReadyReason: 'waiting for 2 more zones' }]]);
    expect(verdictLines(survivalVerdict({ ...surveyOf({ members: ['a1'], gateways: [] }), stores }))).toEqual([
      'a1 is not ready: waiting for 2 more zones',
      'the cluster is not serving yet',
    ]);
  });

  it('does not count a member whose admin port is unknown', () => {
    const { record, gateways, stores } = surveyOf({ faults: { c1: 'silent' } });
    const processes = record.processes.filter(({ name }) => name !== 'c1');
    expect(survivalVerdict({ record: { ...record, processes }, gateways, stores })).toMatchObject({
      ok: false,
      findings: [{ detail: 'c1 is a member, but has no known admin port' }],
    });
  });

  it('counts the running Cassandra nodes of a local cluster, and says so if Cassandra runs elsewhere', () => {
    const { record, gateways } = surveyOf({ members: [] });
    const summaryWith = (...states: ProcessRecord['state'][]): string => {
      const nodes = states.map((state, i) => ({ ...processOf(`cassandra-${THREE[i]}`, 'cassandra'), state }));
      const processes = [...record.processes, ...nodes];
      return survivalVerdict({ record: { ...record, survive: 'zone', processes }, gateways, stores: new Map() }).summary;
    };
    expect(summaryWith('running', 'running', 'running')).toBe('survives the loss of any zone');
    expect(summaryWith('running', 'paused', 'running')).toBe('does not survive the loss of zone a or zone c');
    expect(summaryWith()).toContain('provided that Cassandra does');
  });
});

describe('the verdict of ok-to-stop', () => {
  it('says why not', () => {
    expect(stopLines({}, 'a')).toEqual(['ok to stop a1, gateway-a1']);
    expect(stopLines({}, 'a1', 'b1')).toEqual(['not ok to stop a1, b1: the lists on a1, b1, c1 would have no quorum']);
    expect(stopLines({ gateways: ['gateway-a1'] }, 'a')).toEqual(['not ok to stop a1, gateway-a1: no gateway would be ready']);
    expect(() => stopLines({}, 'a', 'x1')).toThrow('there is no zone, store node or gateway "x1": choose from a, b, c, a1,');
  });

  it('does not count an existing application as the last gateway, and status shows its version', () => {
    const survey = surveyOf({ gateways: ['gateway-a1', 'gateway-b2'] });
    const gateways = new Map(survey.gateways).set('gateway-b2', { isEmbedded: true, application: 'shop@7.1.0' });
    expect(stopVerdict({ ...survey, gateways }, ['gateway-a1']).ok).toBe(false);
    expect(stopVerdict({ ...survey, gateways }, ['gateway-b2']).ok).toBe(true);
    expect(productionLines({ ...survey, gateways }).join('\n')).toMatch(/ application$[^]*^gateway-b2 .* shop@7\.1\.0$/m);
  });

  it('waits until a restarted node has received its hints, which status does not', () => {
    const world = { hints: ['b1>a1'] };
    expect(stopLines(world, 'b')).toEqual(['b1 still has 5 hints for a1', expect.stringMatching(/^not ok/)]);
    expect(stopLines(world, 'a1')).toEqual(['ok to stop a1']);
    expect(summaryOf(world)).toBe('survives the loss of any zone');
  });

  it('waits while another gateway is running but not ready, as during its warm-up', () => {
    const world: World = { faults: { 'gateway-a1': 'not-ready' } };
    expect(stopLines(world, 'b').at(-1)).toBe('not ok to stop b1, gateway-b1: gateway-a1 is not ready yet');
    expect(stopLines(world, 'b', 'gateway-a1').at(-1)).toMatch(/^ok/);
    expect(stopLines({ faults: { 'gateway-a1': 'silent' } }, 'b').at(-1)).toMatch(/^ok/);
  });

  it('allows stopping one end of a broken link, and does not require gateways in a cluster that has none', () => {
    expect(stopLines({ cuts: ['b1>c1', 'c1>b1'] }, 'b1').at(-1)).toBe('ok to stop b1');
    expect(stopLines({ gateways: [] }, 'a')).toEqual(['ok to stop a1']);
    expect(summaryOf({ gateways: [] })).toContain('only its store nodes are checked');
  });

  it('allows stopping a node that is cut off', () => {
    const world: World = { faults: { c1: 'not-ready' }, cuts: ['c1>a1', 'c1>b1', 'a1>c1', 'b1>c1'] };
    expect(stopLines(world, 'c1')).toEqual(['ok to stop c1']);
  });

  it('waits for a host that is about to join, unless that host is down', () => {
    const { record, gateways, stores } = surveyOf({});
    const processes = [...record.processes, { ...processOf('a2', 'store'), isJoining: true as const }];
    const current = new Map([...stores].map(([name, report]) => [name, { ...report, workers: 1 }]));
    const down: Survey = { record: { ...record, processes }, gateways, stores: current };
    const up = { ...down, stores: new Map(down.stores).set('a2', { notReadyReason: 'it has not joined' }) };
    expect(stopVerdict(up, ['b1']).summary).toBe('not ok to stop b1: a2 is about to join');
    expect([stopVerdict(up, ['a']).ok, stopVerdict(down, ['b1']).ok]).toEqual([true, true]);
  });

  it('needs a quorum of both the old and the new replicas during a membership change', () => {
    const world: World = { next: ['a1', 'b1', 'c2'], faults: { c2: 'syncing' } };
    expect(stopLines(world, 'a1').at(-1)).toMatch(/^not ok/);
    expect(stopLines(world, 'c1').at(-1)).toBe('ok to stop c1');
  });
});

describe('an application', () => {
  /** Its processes are gateways 2 and 3. Like the cluster state, the record also knows those that do not respond. */
  function shop(names: readonly string[], faults: World['faults'] = {}, others = GATEWAYS): Survey {
    const survey = surveyOf({ gateways: [...others, ...names], faults });
    const programOf = (name: string) =>
      names.includes(name) && { application: `@acme/shop@7.${names.indexOf(name)}`, isEmbedded: true as const };
    const processes = survey.record.processes.map((process) => ({ ...process, ...programOf(process.name) }));
    const gateways = new Map([...survey.gateways].map(([name, report]) => [name, { ...report, ...programOf(name) }]));
    return { ...survey, gateways, record: { ...survey.record, processes } };
  }
  const [A, B] = ['gateway-a2', 'gateway-b2'];
  const status = (survey: Survey) => [survivalVerdict(survey).ok, survivalVerdict(survey).summary];

  /** The replicas that are still listed, of an application that has run in several zones. */
  function replicas(names: readonly string[], faults: World['faults'] = {}): Survey {
    const survey = shop(names, faults);
    const processes = survey.record.processes.map((one) => (names.includes(one.name) ? { ...one, replicaOf: 'shop' } : one));
    const credential = { id: '1', application: 'shop', read: [], write: [], privacy: false, createdAt: '' };
    return { ...survey, record: { ...survey.record, processes, credentials: [{ ...credential, isMultiZone: true }] } };
  }

  it('keeps its last replica after the others have expired', () => {
    expect(status(replicas([B]))).toEqual([false, 'shop does not survive the loss of zone b']);
    expect(stopVerdict(replicas([B]), ['b']).ok).toBe(false);
    expect(status(replicas([]))).toEqual([true, expect.stringMatching(/except that shop has no replicas$/)]);
    expect(stopVerdict(replicas([]), ['b']).ok).toBe(true);
  });

  it('may have misspelled a zone that has no store nodes', () => {
    expect(status(replicas([A, 'gateway-x2']))).toEqual([true, expect.stringMatching(/zone x of shop has no store nodes/)]);
  });

  it('behind a firewall is judged by the replicas that are listed', () => {
    const survey = replicas([A, B], { [A]: 'silent', [B]: 'silent' });
    expect(status(survey)).toEqual([true, expect.stringContaining('except that the readiness of shop is unknown')]);
    expect(stopVerdict(survey, ['a']).summary).toMatch(/^ok .*, but the readiness of shop is unknown/);
    expect(stopVerdict(survey, [A, B]).ok).toBe(false);
    expect(stopVerdict(replicas([A, B], { [A]: 'silent' }), ['b']).ok).toBe(false);
  });

  it("is named if it holds the cluster's token secrets", () => {
    const survey = surveyOf({});
    const lines = credentialLines({ ...survey, record: { ...survey.record, secretHolders: ['shop'] } });
    expect(lines).toEqual([expect.stringMatching(/^shop .* forge writes .* --retire/)]);
  });

  it('in several zones must survive the loss of each', () => {
    expect(status(shop([A, B]))).toEqual([true, 'survives the loss of any zone']);
    expect(status(shop([A, B], { [A]: 'silent' }))).toEqual([false, '@acme/shop does not survive the loss of zone b']);
    expect(status(shop([A, B], { [A]: 'silent', [B]: 'silent' }))).toEqual([false, '@acme/shop is unavailable now']);
  });

  it('keeps its last ready process, but does not block a stop once it is down', () => {
    expect(stopVerdict(shop([A, B]), ['b']).summary).toBe('ok to stop b1, gateway-b1, gateway-b2');
    expect(stopVerdict(shop([A, B]), [A, B]).ok).toBe(false);
    for (const fault of ['silent', 'not-ready'] as const) {
      expect(stopVerdict(shop([A, B], { [A]: fault }), ['b']).summary).toMatch(/^not ok .*: @acme\/shop would be unavailable$/);
      expect(stopVerdict(shop([A, B], { [A]: fault, [B]: fault }), ['c']).ok).toBe(true);
    }
  });

  it.each([[GATEWAYS], [[]]])('in one zone qualifies the verdicts without blocking a rolling restart, beside %j', (others) => {
    const except = 'survives the loss of any zone, except that @acme/shop';
    expect(status(shop([A], {}, others))).toEqual([true, `${except} does not survive the loss of zone a`]);
    expect(status(shop([A], { [A]: 'silent' }, others))).toEqual([true, `${except} is unavailable now`]);
    expect(stopVerdict(shop([A], {}, others), ['a']).summary).toMatch(/^ok .*, but @acme\/shop would be unavailable$/);
    expect(stopVerdict(shop([A, 'gateway-a3'], { [A]: 'silent' }, others), ['gateway-a3']).ok).toBe(false);
  });
});

it('both verdicts agree with a model that tries every gateway and coordinator for every slot', async () => {
  const layouts = [
    { members: THREE, next: null, replicationFactor: 3 },
    { members: ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'], next: null, replicationFactor: 3 },
    { members: ['a1', 'b1', 'c1', 'd1'], next: ['a1', 'b1', 'b2', 'c1', 'd1'], replicationFactor: 3 },
    { members: ['a1', 'a2', 'b1', 'b2', 'c1'], next: ['a1', 'a2', 'b1', 'b2', 'c2'], replicationFactor: 5 },
    { members: ['a1', 'b1', 'c1', 'd1', 'e1', 'e2'], next: null, replicationFactor: 5 },
  ].map((layout) => {
    const rings = [layout.members, ...(layout.next ? [layout.next] : [])].map((set) =>
      ringOf(membersOf(set), layout.replicationFactor),
    );
    const setsOf = (slot: number) => rings.map((ring) => ring.replicas(firstTokenOfSlot(slot)).map(({ node }) => node));
    const distinct = new Set(Array.from({ length: SLOT_COUNT }, (_, slot) => JSON.stringify(setsOf(slot))));
    return { ...layout, slots: [...distinct].map((text) => JSON.parse(text) as string[][]) };
  });
  const worlds = fc.constantFrom(...layouts).chain((layout) => {
    const nodes = [...new Set([...layout.members, ...(layout.next ?? [])])];
    const name = fc.constantFrom(...nodes, ...GATEWAYS);
    const cut = fc.tuple(name, fc.constantFrom(...nodes)).map(([from, to]) => `${from}>${to}`);
    return fc.record({
      layout: fc.constant(layout),
      faults: fc.dictionary(name, fc.constantFrom(...FAULTS), { maxKeys: 2 }),
      cuts: fc.array(cut, { maxLength: 3 }),
      stopped: fc.array(name, { minLength: 1, maxLength: 3 }),
    });
  });
  const seen = new Set<string>();
  const property = fc.property(worlds, ({ layout, faults, cuts, stopped }) => {
    const serves = (isLost: (name: string) => boolean): boolean =>
      GATEWAYS.some((gateway) => {
        const isUp = (name: string): boolean => !isLost(name) && !faults[name] && !cuts.includes(`${gateway}>${name}`);
        const talk = (a: string, b: string): boolean => a === b || !(cuts.includes(`${a}>${b}`) || cuts.includes(`${b}>${a}`));
        const hasQuorum = (coordinator: string, set: string[]): boolean =>
          2 * set.filter((node) => isUp(node) && talk(coordinator, node)).length > layout.replicationFactor;
        const isServed = (sets: string[][]): boolean =>
          sets.flat().some((one) => isUp(one) && sets.every((set) => hasQuorum(one, set)));
        return isUp(gateway) && layout.slots.every(isServed);
      });
    const survey = surveyOf({ ...layout, faults, cuts });
    const survives = ['a', 'b', 'c', 'd', 'e'].every((zone) => serves((name) => zoneOf(name) === zone));
    expect(survivalVerdict(survey).ok).toBe(survives);
    // ok-to-stop also waits for every node that a healthy, remaining peer cannot reach.
    const isBehind = (name: string): boolean =>
      cuts.some(
        (cut) =>
          cut.endsWith(`>${name}`) &&
          !cut.startsWith('gateway') &&
          !cut.startsWith(name) &&
          !faults[cut.slice(0, 2)] &&
          !stopped.includes(cut.slice(0, 2)),
      );
    const isStarting = (name: string): boolean => !stopped.includes(name) && (faults[name] ?? 'silent') !== 'silent';
    const mayStop = !GATEWAYS.some(isStarting) && serves((name) => stopped.includes(name) || isBehind(name));
    expect(stopVerdict(survey, stopped).ok).toBe(mayStop);
    seen.add(`${survives} ${mayStop}`);
  });
  await fc.assert(property, { numRuns: 250 });
  expect(seen.size).toBe(4);
});

it('the table of a production cluster is sorted by zone, and tolerates releases that report less', () => {
  const survey = surveyOf({
    members: ['b1', 'a1'],
    gateways: ['gateway-a1'],
    replicationFactor: 1,
    faults: { 'gateway-a1': 'silent' },
  });
  expect(lastBackupOf(survey)).toBeUndefined();
  const disk = { usedBytes: 5 * 2 ** 20, freeBytes: 1.5 * 2 ** 30 };
  const stores = new Map(survey.stores).set('a1', { ...survey.stores.get('a1'), release: '0.3.0', disk, lastBackupMs: 1_000 });
  expect(productionLines({ ...survey, stores })).toEqual([
    'cluster films',
    'name        role     zone  address         release  state        disk used  disk free',
    'a1          store    a     a.example:3000  0.3.0    ready        5 MiB      1.5 GiB',
    'gateway-a1  gateway  a     a.example:3000  -        unreachable  -          -',
    'b1          store    b     b.example:3000  -        ready        -          -',
  ]);
  expect(lastBackupLine(lastBackupOf({ ...survey, stores })!, 601_000)).toBe(
    'last backup: 10 min ago, at 1970-01-01T00:00:01.000Z',
  );
});

describe('a host with several workers', () => {
  const world: World = { members: [...THREE, 'a1-w2', 'a1-w3'], gateways: [...GATEWAYS, 'gateway-a1-w2', 'gateway-a1-w3'] };
  const silent = (...names: string[]): World => ({ ...world, faults: Object.fromEntries(names.map((name) => [name, 'silent'])) });
  /** The name, state and number of workers in each row of zone a. */
  const rowsOf = (shown: World): string[] =>
    productionLines(surveyOf(shown))
      .map((line) => line.split(/ +/))
      .flatMap((cells) => (cells[2] === 'a' ? [cells[0], cells[5], cells.at(-1)].join(' ') : []));
  const detailsOf = (survey: Survey): string[] => survivalVerdict(survey).findings.map(({ detail }) => detail);

  it('has one row for each role, and one more for a worker that differs', () => {
    expect(productionLines(surveyOf(world))[1]).toMatch(/ workers$/);
    expect(rowsOf(world)).toEqual(['a1 ready 3', 'gateway-a1 ready 3']);
    expect(rowsOf(silent('a1-w3'))).toEqual(['a1 ready 3', 'a1-w3 unreachable -', 'gateway-a1 ready 3']);
    expect(rowsOf(silent('a1', 'a1-w2', 'a1-w3'))).toEqual(['a1 unreachable 3', 'gateway-a1 ready 3']);
  });

  it('has one finding if it is down, and a worker that is down alone points to the log of its host', () => {
    expect(detailsOf(surveyOf(silent('a1', 'a1-w2', 'a1-w3')))).toEqual(['a1 does not respond']);
    expect(verdictLines(survivalVerdict(surveyOf(silent('a1-w2'))))).toEqual([
      'a1-w2 does not respond',
      '  read the log of a1, and check that all ports of its workers are reachable',
      'does not survive the loss of zone b or zone c',
    ]);
  });

  it('has a finding until the members include all its workers', () => {
    const survey = surveyOf(world);
    const configured = (workers: number): Survey => ({
      ...survey,
      stores: new Map(survey.stores).set('a1', { ...survey.stores.get('a1')!, workers }),
    });
    expect(detailsOf(configured(3))).toEqual([]);
    expect(detailsOf(configured(1))).toEqual(['a1 is changing from 3 to 1 worker']);
  });

  it('has no change to wait for once that change is cancelled, and a finding that says so', () => {
    const survey = surveyOf(world);
    const reporting = (isResizeCancelled: boolean): Survey => ({
      ...survey,
      stores: new Map(survey.stores).set('a1', { ...survey.stores.get('a1')!, workers: 1, isResizeCancelled }),
    });
    expect(workerChangesOf(reporting(false))).toHaveLength(1);
    expect(workerChangesOf(reporting(true))).toEqual([]);
    expect(detailsOf(reporting(true))).toEqual(['the change of a1 from 3 to 1 worker was cancelled']);
  });

  it('keeps other hosts from stopping while its change of workers is about to begin', () => {
    const survey = surveyOf(world);
    const wanting = (counts: Record<string, number>): Survey => ({
      ...survey,
      stores: new Map(
        [...survey.stores].map(([name, report]) => [name, { ...report, workers: counts[hostIn(name)]!, resizeObstacle: null }]),
      ),
    });
    const pending = wanting({ a1: 4, b1: 1, c1: 1 });
    expect(stopVerdict(pending, ['b1']).summary).toBe('not ok to stop b1: a1 is changing from 3 to 4 workers');
    expect([stopVerdict(pending, ['a1']).ok, stopVerdict(pending, ['gateway-b1']).ok]).toEqual([true, true]);
    expect(stopVerdict(wanting({ a1: 3, b1: 1, c1: 1 }), ['b1']).ok).toBe(true);
    const starting = { ...pending, stores: new Map([...pending.stores].filter(([name]) => name !== 'b1')) };
    expect(stopVerdict(starting, ['b1']).summary).toBe(
      'not ok to stop b1: a1 is changing from 3 to 4 workers; b1 does not respond, so restart or replace it first',
    );
    const both = wanting({ a1: 4, b1: 2, c1: 1 });
    expect(stopVerdict(both, ['b1']).ok).toBe(false);
    const stuck = { ...both, stores: new Map(both.stores).set('a1', { ...both.stores.get('a1'), resizeObstacle: 'a firewall' }) };
    expect(stopVerdict(stuck, ['b1']), 'to revert its own change').toMatchObject({
      ok: true,
      findings: [{ remedy: 'a firewall' }],
    });
    expect(stopVerdict(stuck, ['c1']).ok).toBe(false);
  });

  it('stops, and is lost, as a whole', () => {
    expect(stopVerdict(surveyOf(world), ['a1'])).toMatchObject({ summary: 'ok to stop a1', processes: ['a1', 'a1-w2', 'a1-w3'] });
    expect(stopVerdict(surveyOf(silent('a1-w2')), ['b1']).ok).toBe(false);
    expect(summaryOf({ ...silent('b1'), survive: 'node' })).toBe('does not survive the loss of node a1 or node c1');
  });
});

it('status waits for the end of a membership change, although all rows have moved', () => {
  const survey = surveyOf({ next: [...THREE, 'b2'] });
  expect([survivalVerdict(survey).ok, pendingOf(survey)]).toEqual([true, 'a membership change is in progress']);
});

it('status waits for a gateway that is shutting down, although the cluster would survive without it', () => {
  const survey = surveyOf({});
  const gateways = new Map(survey.gateways).set('gateway-a1', { ...survey.gateways.get('gateway-a1')!, draining: true });
  expect(survivalVerdict({ ...survey, gateways }).ok).toBe(true);
  expect([pendingOf(survey), pendingOf({ ...survey, gateways })]).toEqual([undefined, 'gateway-a1 is shutting down']);
});

describe('the runtime settings', () => {
  /** Gateway a has missed the change. With null, no gateway reports the settings. */
  function surveyWith(set: Record<string, string> | null, world: World = {}, links: object[] = []): Promise<Survey> {
    const { record, stores, gateways } = surveyOf(world);
    const admin = async ({ name }: ProcessRecord, { path }: AdminCall): Promise<unknown> => {
      const report = stores.get(name) ?? gateways.get(name);
      const isBehind = name === 'gateway-a1';
      if (report === undefined || (path === 'settings' && set === null)) throw new Error('no response');
      if (path === 'state') return { ...report, settingsVersion: isBehind ? 1 : 2 };
      if (path === 'regions') return { epoch: 1, contacts: [], links };
      return { settings: Object.entries(isBehind ? {} : set!).map(([one, value]) => ({ name: one, value, from: 'changed' })) };
    };
    return surveyCluster({ status: async () => record, admin } as unknown as AdminConnection);
  }

  it.each([
    ['write-level', 'all'],
    ['read-level.user-maps', 'all, all'],
  ])('%s=%s needs every store node', async (name, value) => {
    const survey = await surveyWith({ [name]: value });
    expect(verdictLines(survivalVerdict(survey))).toEqual([
      `with ${name}=${value}, requests fail while any replica is down`,
      `  to undo this, run npx triptych settings --unset ${name}`,
      'does not survive the loss of zone a or zone b or zone c',
    ]);
    expect(stopVerdict(survey, ['b1']).summary).toBe('not ok to stop b1: the lists on a1, b1, c1 would lack a replica');
    expect(stopVerdict(survey, ['gateway-b1']).ok).toBe(true);
    const degraded = await surveyWith({ [name]: value }, { faults: { c1: 'silent' } });
    expect(survivalVerdict(degraded).summary).toBe('some lists may be unavailable now');
  });

  it.each(['all, quorum', 'quorum, all', 'two', 'linearizable', 'each_quorum'])(
    'write-level=%s survives a zone',
    async (level) => {
      expect(verdictLines(survivalVerdict(await surveyWith({ 'write-level': level })))).toEqual([
        'survives the loss of any zone',
      ]);
    },
  );

  it('each_quorum needs every linked region, unless it has a fallback', async () => {
    const isOk = async (level: string, reachable: boolean): Promise<boolean> =>
      survivalVerdict(await surveyWith({ 'write-level': level }, {}, [{ name: 'eu', reachable }])).ok;
    expect(await isOk('each_quorum', true)).toBe(true);
    expect(await isOk('each_quorum', false)).toBe(false);
    expect(await isOk('each_quorum, quorum', false)).toBe(true);
  });

  it('qualify the verdict if they drain the only region, or acknowledge writes on one disk', async () => {
    const summaryWith = async (set: Record<string, string>, links: object[] = []): Promise<string> =>
      survivalVerdict(await surveyWith(set, {}, links)).summary;
    expect(await summaryWith({ drained: 'on' })).toMatch(/any zone, except that with drained=on, /);
    expect(await summaryWith({ drained: 'on' }, [{ name: 'eu', reachable: true }])).toBe('survives the loss of any zone');
    expect(await summaryWith({ 'write-level': 'one' })).toMatch(/any zone, except that with write-level=one, /);
  });

  it('make the verdicts negative if they cannot be read', async () => {
    const survey = await surveyWith(null);
    expect(survivalVerdict(survey)).toMatchObject({ ok: false, summary: 'cannot tell, because no gateway reports the settings' });
    expect(stopVerdict(survey, ['b']).ok).toBe(false);
  });
});
