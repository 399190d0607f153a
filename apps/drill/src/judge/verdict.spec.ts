/** A healthy run, and one run for each way in which a figure can change. */
import type { Operation, ReadOperation, WriteOperation } from '@app/history';
import { describe, expect, it } from 'vitest';
import { claim, copies, evidence, kill, quietSamples, span, START_MS, type MadeUp } from '../testing/made-up-run.js';
import { DEFAULT_GOALS, judgeGoals } from './slo.js';
import { judge } from './verdict.js';

const figures = (made: MadeUp = {}) => judge(evidence(made)).figures;
const at = (ms: number): number => START_MS + ms;
const base = { session: 's', user: 'ann', level: 'QUORUM', outcome: 'acknowledged' } as const;
const add = (more: Partial<WriteOperation> = {}): Operation => ({
  ...base,
  id: 'w',
  kind: 'add',
  film: 'x',
  startMs: 1,
  endMs: 2,
  ...more,
});
const read = (films: readonly string[], more: Partial<ReadOperation> = {}): Operation => ({
  ...base,
  id: `r${films.join()}`,
  kind: 'read',
  films,
  startMs: 10,
  endMs: 11,
  ...more,
});

describe('a healthy run', () => {
  it('has no violations and no failures', () => {
    const { figures: all, violations, faultsOfTheDrill } = judge(evidence());
    expect([violations, faultsOfTheDrill]).toEqual([[], []]);
    expect(all).toMatchObject({
      'operations.failed': 0,
      'device.failed': 0,
      'device.slowestMs': 4,
      'device.longestDarkMs': 0,
      'survivors.failed': 0,
      'survivors.longestDarkMs': 0,
      'survivors.worstWindowTimesBaseline': 1,
      'survivors.backWithinMs': 0,
      'promises.addsLost': 0,
      'promises.falseClaims': 0,
      'divergence.lists': 0,
      'generator.unmeasuredShare': 0,
      'cutOff.slowestMs': null,
    });
  });
});

describe('devices and survivors', () => {
  it('failed devices and the slowest operation are counted after the warm-up', () => {
    const samples = quietSamples().map((sample, index) =>
      sample.device === 'roaming' && (index === 4_400 || index === 100)
        ? { ...sample, ok: false, endMs: sample.dueMs + 900 }
        : sample,
    );
    expect(figures({ samples })).toMatchObject({ 'device.failed': 1, 'device.slowestMs': 900, 'survivors.failed': 0 });
  });
  it('clients of the harmed zone count as survivors only before the fault', () => {
    const failing = (fromMs: number, toMs: number, zone: number) =>
      quietSamples().map((sample) =>
        sample.device === 'zone' && sample.zone === zone && sample.dueMs >= at(fromMs) && sample.dueMs < at(toMs)
          ? { ...sample, ok: false }
          : sample,
      );
    expect(figures({ samples: failing(10_000, 14_000, 1) })).toMatchObject({
      'survivors.failed': 0,
      'survivors.longestDarkMs': 0,
    });
    expect(figures({ samples: failing(8_000, 9_000, 1) })['survivors.failed']).toBeGreaterThan(60);
    expect(figures({ samples: failing(10_000, 11_200, 0) })['survivors.longestDarkMs']).toBeGreaterThanOrEqual(900);
  });
  it('an operation in flight when the fault starts counts as harmed', () => {
    const samples = quietSamples().map((sample) =>
      sample.device === 'zone' && sample.zone === 1 && sample.dueMs >= at(9_900) && sample.dueMs < at(10_000)
        ? { ...sample, ok: false, endMs: at(10_005) }
        : sample,
    );
    expect(figures({ samples })['survivors.failed']).toBe(0);
  });
  it('the slowdown and its duration are measured', () => {
    const samples = quietSamples(({ dueMs, device }) =>
      device === 'zone' && dueMs >= at(10_000) && dueMs < at(10_400) ? 40 : 4,
    );
    const {
      'survivors.worstWindowMs': worst,
      'survivors.worstWindowTimesBaseline': times,
      'survivors.backWithinMs': back,
    } = figures({ samples });
    expect([worst, times]).toEqual([40, 10]);
    expect(back).toBeGreaterThanOrEqual(300);
    expect(back).toBeLessThanOrEqual(500);
  });
});

describe('a zone that is cut off', () => {
  const cut = span({ kind: 'cut', target: 'zone-b', way: 'both' }, 10_000, 14_000);
  it('may answer slowly, not at all, or keep failing after the cut', () => {
    const samples = quietSamples().map((sample) => {
      if (sample.device !== 'zone' || sample.zone !== 1) return sample;
      if (sample.dueMs >= at(10_000) && sample.dueMs < at(14_000))
        return { ...sample, ok: false, status: sample.dueMs < at(10_100) ? null : 503, endMs: sample.dueMs + 240 };
      return sample.dueMs >= at(14_000) && sample.dueMs < at(14_300) ? { ...sample, ok: false, status: 503 } : sample;
    });
    const found = figures({ samples, spans: [cut] });
    expect(found).toMatchObject({
      'cutOff.slowestMs': 240,
      'cutOff.slowestPageMs': null,
      'cutOff.answeredShare': 0,
      'survivors.failed': 0,
    });
    expect(found['cutOff.unanswered']).toBeGreaterThan(3);
    expect(found['cutOff.backWithinMs']).toBeGreaterThan(270);
    expect(found['cutOff.backWithinMs']).toBeLessThan(300);
  });
  it('recovers at once, or never', () => {
    expect(figures({ spans: [cut] })['cutOff.backWithinMs']).toBe(0);
    const samples = quietSamples().map((sample) =>
      sample.zone === 1 && sample.dueMs > at(14_000) ? { ...sample, ok: false } : sample,
    );
    expect(figures({ samples, spans: [cut] })['cutOff.backWithinMs']).toBeNull();
  });
  it('has no recovery time if it is cut off again, or the run ends, too soon', () => {
    expect(
      figures({ spans: [span({ kind: 'cut', target: 'zone-b', way: 'both' }, 10_000, 19_000)] })['cutOff.backWithinMs'],
    ).toBeNull();
    expect(
      figures({ samples: quietSamples().filter(({ zone, dueMs }) => zone !== 1 || dueMs < at(14_000)), spans: [cut] })[
        'cutOff.backWithinMs'
      ],
    ).toBeNull();
  });
});

describe('single operations', () => {
  const cut = span({ kind: 'cut', target: 'zone-b', way: 'both' }, 10_000, 14_000);
  it('are listed with the answer to each attempt: unexpected failures, and the slowest in a zone that is cut off', () => {
    const trail = [
      { gateway: 1, sentMs: at(12_000), said: '503 STORE_QUORUM_UNAVAILABLE', endMs: at(12_061) },
      { gateway: 2, sentMs: at(12_061), said: null, endMs: at(12_900) },
    ];
    const samples = quietSamples().map((sample) => {
      if (sample.dueMs !== at(12_000) && sample.dueMs !== at(12_002.5) && sample.dueMs !== at(12_007.5)) return sample;
      return { ...sample, ok: false, endMs: sample.dueMs + 900, trail };
    });
    const { operations, failures } = judge(evidence({ samples, spans: [cut] }));
    expect(operations[0]).toEqual({
      who: 'devices that fail over',
      kind: 'list',
      level: 'QUORUM',
      dueS: 12,
      tookMs: 900,
      ok: false,
      trail: ['zone-b 503 STORE_QUORUM_UNAVAILABLE in 61 ms', 'zone-c no response in 839 ms'],
    });
    expect(operations.filter(({ ok }) => !ok).map(({ who }) => who)).toEqual([
      'devices that fail over',
      'clients of zone-a',
      'clients of zone-b',
    ]);
    expect(failures.map(({ who }) => who)).toContain('clients of zone-b, affected');
  });
  it('in a cut-off zone count towards the slowest; home pages also have a figure of their own', () => {
    const samples = quietSamples().map((sample) =>
      sample.device === 'zone' && sample.zone === 1 && sample.dueMs === at(12_007.5)
        ? { ...sample, kind: 'home' as const, endMs: sample.dueMs + 290 }
        : sample,
    );
    expect(figures({ samples, spans: [cut] })).toMatchObject({ 'cutOff.slowestMs': 290, 'cutOff.slowestPageMs': 290 });
  });
});

describe('broken promises', () => {
  it.each<[string, Operation[]]>([
    ['promises.addsLost', [add(), read([])]],
    ['promises.removedReturned', [add(), add({ id: 'x', kind: 'remove', startMs: 3, endMs: 4 }), read(['x'])]],
    ['promises.readsWentBack', [add({ outcome: 'unknown' }), read(['x']), read([], { startMs: 12, endMs: 13 })]],
    ['promises.ownWritesUnseen', [add({ keptToken: true, level: 'SESSION' }), read([], { keptToken: true, level: 'SESSION' })]],
    [
      'promises.sessionsWentBack',
      [
        add({ outcome: 'unknown' }),
        read(['x'], { keptToken: true, level: 'SESSION' }),
        read([], { keptToken: true, level: 'SESSION', startMs: 12, endMs: 13 }),
      ],
    ],
    ['promises.notLinearizable', [add({ level: 'LINEARIZABLE' }), read([], { level: 'LINEARIZABLE' })]],
    ['promises.fromNowhere', [read(['x'])]],
    ['reads.one.stale', [add(), read([], { level: 'ONE' })]],
  ])('%s', (figure, operations) => {
    const history = operations.map((operation) => ({ ...operation, user: 'eve' }));
    expect(figures({ history })[figure]).toBeGreaterThan(0);
    expect(figures()[figure]).toBe(0);
  });
  it('many violations of one rule do not hide those of another', () => {
    const unseen = Array.from({ length: 60 }, (_, index) => read([], { id: `r${index}`, keptToken: true, level: 'SESSION' }));
    const lost = [add({ user: 'eve' }), read([], { user: 'eve' })];
    const { violations } = judge(evidence({ history: [add({ keptToken: true, level: 'ONE' }), ...unseen, ...lost] }));
    expect(violations.slice(0, 2).map(({ rule }) => rule)).toEqual(['own-write-unseen', 'add-lost']);
  });
  it('false claims, diverged lists, faults not undone and unreadable lists are counted', () => {
    const absences = [{ zone: 'zone-c', nodes: ['c1'], fromMs: 0, toMs: 1e9 }];
    expect(figures({ more: { absences } })['promises.falseClaims']).toBe(3);
    expect(
      figures({
        more: {
          lists: [
            { user: 'ann', films: [['x'], ['x', 'y'], ['x']] },
            { user: 'bob', films: [[], null, []] },
            { user: 'cay', films: [['x'], ['x'], ['x']] },
          ],
        },
      })['divergence.lists'],
    ).toBe(2);
    expect(figures({ more: { notUndone: ['b1'] } })['undo.failures']).toBe(1);
    expect(figures({ more: { readBack: [{ user: 'ann', films: [['x'], null, ['x']] }] } })['afterwards.unread']).toBe(1);
  });
  it('copies that differ, have no vote or are missing count as diverged, even if all gateways agree', () => {
    const divergent = (digests: Readonly<Record<string, string | null>>): number | null =>
      figures({ more: { copies: [copies(digests)] } })['divergence.lists']!;
    expect([
      divergent({ a1: 'x', b1: 'x', c1: 'x' }),
      divergent({ a1: 'x', b1: 'x', c1: 'y' }),
      divergent({ a1: 'x', b1: null, c1: 'x' }),
      divergent({ a1: 'x', c1: 'x' }),
    ]).toEqual([0, 1, 1, 1]);
  });
  it('a history that is too large to judge does not count as linearizable', () => {
    const history = Array.from({ length: 40 }, (_, index) =>
      add({ id: `w${index}`, film: `x${index}`, level: 'LINEARIZABLE', user: 'eve' }),
    );
    expect(figures({ history })).toMatchObject({ 'promises.notLinearizable': null, 'linearizable.notJudged': 1 });
  });
});

describe('while the load generator was late', () => {
  const stalls = [{ fromMs: at(11_000), toMs: at(11_400) }];
  it('figures have bounds: the generator is blamed for all of it, or the cluster', () => {
    const samples = quietSamples(({ dueMs }) => (dueMs >= at(11_000) && dueMs < at(11_400) ? at(11_404) - dueMs : 4));
    const { figures: all, bounds } = judge(evidence({ samples, run: { stalls } }));
    expect(all['device.slowestMs']).toBeLessThan(5);
    expect(bounds['device.slowestMs']).toEqual({ best: all['device.slowestMs'], worst: 404 });
    expect(bounds['survivors.worstWindowMs']).toEqual({ best: 4, worst: expect.closeTo(400, -1) });
    expect(bounds['device.failed']).toBeUndefined();
  });
  it('an operation without an answer may not have failed', () => {
    const fail = (dueMs: number, status: number | null) =>
      quietSamples().map((sample) =>
        sample.device === 'roaming' && sample.dueMs === dueMs ? { ...sample, ok: false, status } : sample,
      );
    expect(judge(evidence({ samples: fail(at(11_100), null), run: { stalls } })).bounds['device.failed']).toEqual({
      best: 0,
      worst: 1,
    });
    expect(judge(evidence({ samples: fail(at(11_100), 503), run: { stalls } })).bounds['device.failed']).toBeUndefined();
    expect(judge(evidence({ samples: fail(at(12_000), null), run: { stalls } })).bounds['device.failed']).toBeUndefined();
  });
  it('a short stall does not explain a timeout', () => {
    const samples = quietSamples().map((sample) =>
      sample.dueMs === at(11_000) ? { ...sample, ok: false, status: null, endMs: at(14_000) } : sample,
    );
    const { figures: all, bounds } = judge(evidence({ samples, run: { stalls } }));
    expect([all['device.failed'], bounds['device.failed']]).toEqual([1, undefined]);
  });
  it('a long stall may hide an outage, although the requests that were sent late succeeded', () => {
    const samples = quietSamples(({ dueMs }) => (dueMs >= at(11_000) && dueMs < at(13_500) ? at(13_504) - dueMs : 4));
    const verdict = judge(evidence({ samples, run: { stalls: [{ fromMs: at(11_000), toMs: at(13_500) }] } }));
    const goals = judgeGoals('mine', verdict.figures, DEFAULT_GOALS, verdict.bounds).filter(({ passed }) => !passed);
    expect(goals.map(({ figure, result }) => `${figure} ${result}`)).toEqual(['device.failed open', 'survivors.failed open']);
    expect(verdict.notChecked).toContainEqual(expect.stringContaining('stalled for up to 2500 ms'));
  });
  it('without delays every figure is exact', () => expect(judge(evidence()).bounds).toEqual({}));
});

describe('a drill is not measured', () => {
  const faults = (made: MadeUp): readonly string[] => judge(evidence(made)).faultsOfTheDrill;
  it('when a zone, a node or a kind of request got no answer, or no list was read back', () => {
    expect(faults({ run: { claims: [claim(0), claim(1)] } })).toEqual([
      'no request was served through zone-c',
      'no request was coordinated by c1',
    ]);
    expect(faults({ samples: quietSamples().filter(({ kind }) => kind !== 'remove') })).toEqual(['no remove succeeded']);
    expect(faults({ more: { lapsed: ['b1', 'b1'] } })).toEqual([expect.stringMatching(/^a fault ended too early at b1/)]);
    expect(judge({ ...evidence(), history: [] }).faultsOfTheDrill).toEqual([
      'no read returned a Session-Token',
      'no write returned a Session-Token',
      'no list was read back',
    ]);
  });
  it('when a service fault hit no call, or a command left no time for its fault', () => {
    const service = span(
      { kind: 'service', service: 's', target: 'gateway', share: 1, fail: true, users: 'drill' },
      10_000,
      14_000,
      [],
    );
    const gaps = (spans: MadeUp['spans'] = []) => {
      const made = evidence({ spans });
      const steps = spans.map(({ fault }) => ({ atS: 10, forS: 4, fault }));
      return judge({ ...made, script: { ...made.script, steps } }).faultsOfTheDrill.join();
    };
    expect(gaps([{ ...service, callsHit: 0 }])).toMatch(/the fault did not affect any call/);
    expect(gaps([{ ...service, callsHit: 1 }])).toBe('');
    const exec = span({ kind: 'exec', run: ['true'], undo: ['true'], timeoutS: 30, recoverS: 0 }, 10_000, 14_000, []);
    expect(gaps([{ ...exec, inForceMs: at(13_900) }])).toMatch(/the fault started too late/);
    expect(gaps([{ ...exec, inForceMs: at(12_000) }])).toBe('');
  });
  it('when answers lack session tokens or a valid Consistency-Achieved, so that their rules cannot be checked', () => {
    const history = evidence().history.map((operation) => ({ ...operation, keptToken: false }));
    expect(judge({ ...evidence(), history }).faultsOfTheDrill).toEqual([
      'no read returned a Session-Token',
      'no write returned a Session-Token',
    ]);
    expect(faults({ run: { claims: [claim(0), claim(1), claim(2), claim(2, { achieved: 'surely' })] } })).toEqual([
      '1 responses have an invalid Consistency-Achieved header: surely',
    ]);
  });
  it('when the load ended before a fault did', () => {
    expect(faults({ spans: [span(kill, 10_000, 20_010)] })).toEqual([]);
    expect(faults({ spans: [span(kill, 10_000, 21_000)] })).toEqual([
      expect.stringMatching(/^kill: the load ended before the fault did/),
    ]);
  });
});

it('goodput under overload is given relative to the peak', () => {
  const spans = [span({ kind: 'load', factor: 5 }, 10_000, 14_000, [])];
  expect(figures({ spans, more: { peakPerS: 500 } })['overload.goodputTimesPeak']).toBeCloseTo(0.8, 2);
  expect(figures({ spans: [span(kill, 10_000, 14_000)] })).not.toHaveProperty(['overload.goodputTimesPeak']);
});

it('counts each lost write once, including one that was repeated before any read', () => {
  const operation = (id: string, startMs: number, more: object) =>
    ({
      id,
      session: id,
      user: 'bob',
      level: 'QUORUM',
      outcome: 'acknowledged',
      traceId: id,
      startMs,
      endMs: startMs + 1,
      ...more,
    }) as Operation;
  const writes = ['add', 'remove', 'add', 'add'].map((kind, index) =>
    operation(`w${index}`, at(10 * index), { kind, film: 'x' }),
  );
  const reads = [1, 2, 3].map((index) => operation(`r${index}`, at(100 * index), { kind: 'read', films: [] }));
  const verdict = judge(evidence({ history: [...writes, ...reads] }));
  expect(verdict.figures['promises.addsLost']).toBe(2);
  expect(verdict.violations).toMatchObject([
    { user: 'bob', atS: 0.03, traceId: 'w3' },
    { user: 'bob', atS: 0.02, traceId: 'w2', what: expect.stringContaining('though w2 was') },
  ]);
});
