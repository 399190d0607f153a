import { beforeEach, describe, expect, it, vi } from 'vitest';
import { plainOutput } from '@app/terminal';
import type { Clock } from '@app/time';
import { applyPlan } from './apply-plan.js';
import type { ManagedName } from './dns-file.js';
import { DnsError } from './dns-provider.js';
import { type Drain, drainRegion, undoDrain } from './drain-region.js';
import { planLines } from './plan-report.js';
import { type Goal, makePlan, unsafeReason } from './routing-plan.js';
import { publishedIn } from './routing.js';
import { MemoryProvider } from './testing/memory-provider.js';
import { routing, target } from './testing/provider-contract.js';

const NAME = 'api.example.test';
const [US, EU] = [target('us', '192.0.2.1'), target('eu', '192.0.2.2')];

let nowMs: number;
let provider: MemoryProvider;
let managed: ManagedName;
let drain: Drain;
let unhealthy: Set<string>;
let lines: string[];
/** When the gateways were drained, or null. */
let drainedMs: number | null;
/** Requests reach the region until this time. */
let busyUntilMs: number;

beforeEach(() => {
  [nowMs, drainedMs, busyUntilMs, lines, unhealthy] = [0, null, 0, [], new Set()];
  provider = new MemoryProvider();
  provider.routings.set(NAME, routing(1, US, EU));
  const probe: ManagedName['probe'] = async ({ region }) =>
    unhealthy.has(region) || (region === 'eu' && drainedMs !== null) ? 'status 503' : null;
  managed = { name: NAME, owner: 'films', ttlS: 2, targets: [US, EU], providers: [provider], probe };
  const after: Clock['after'] = (delayMs, task) => {
    nowMs += delayMs;
    queueMicrotask(task);
    return () => {};
  };
  const gateways: Drain['gateways'] = {
    setDrained: async (isDrained) => void (drainedMs = isDrained ? nowMs : null),
    requestCounts: async () => new Map([['gateway-a', Math.min(nowMs, busyUntilMs) / 10]]),
  };
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs, after };
  drain = {
    managed,
    region: 'eu',
    gateways,
    maxRate: 1,
    clock,
    timeoutMs: 60_000,
    output: plainOutput((line) => lines.push(line)),
  };
});

const plan = (kind: Goal['kind'], region = 'eu') => makePlan(managed, { kind, region });
const published = (at = provider) => publishedIn(at.routings.get(NAME)!).map(({ region }) => region);

describe('a drain', () => {
  it('closes connections only after the name servers and the TTL, and ends when the traffic has moved', async () => {
    provider.servers = async () => [
      { server: 'ns1', state: nowMs < 5_000 ? 'stale' : 'current' },
      { server: 'ns2', state: 'silent' },
    ];
    busyUntilMs = 20_000;
    expect(await drainRegion(await plan('drain'), drain)).toBe(true);
    expect([published(), drainedMs, nowMs > busyUntilMs]).toEqual([['us'], 7_000, true]);
    expect(lines).toContain('the name servers serve the change, except ns2: no response');
  });

  it('names the cause if no name server confirms the change', async () => {
    provider.servers = async () => [{ server: 'Route 53', state: 'silent', cause: 'GetChange failed: AccessDenied' }];
    await expect(drainRegion(await plan('drain'), drain)).rejects.toThrow(
      'the change was written, but is not confirmed by Route 53: GetChange failed: AccessDenied',
    );
  });

  it('needs nothing from a region that is down', async () => {
    unhealthy.add('eu');
    expect([await drainRegion(await plan('drain'), { ...drain, gateways: null }), published()]).toEqual([true, ['us']]);
  });

  it('never removes the last healthy target', async () => {
    unhealthy.add('us');
    await expect(drainRegion(await plan('drain'), drain)).rejects.toThrow('without a healthy address');
    expect([published(), drainedMs]).toEqual([['us', 'eu'], null]);
  });

  it('lets only one of two operators drain, even with two providers', async () => {
    const second = new MemoryProvider('second');
    second.routings.set(NAME, routing(1, US, EU));
    managed = { ...managed, providers: [provider, second] };
    const [ofEu, ofUs] = [await plan('drain'), await plan('drain', 'us')];
    expect(ofEu.id).not.toBe(ofUs.id);
    await provider.replace(NAME, routing(1, US, EU), ofUs.steps[0]!.after);
    await expect(drainRegion(ofEu, drain)).rejects.toThrow('make a new plan');
    expect([published(), published(second), drainedMs]).toEqual([['eu'], ['us', 'eu'], null]);
  });

  it.each([
    ['the other region fails', () => unhealthy.add('us'), 'without a healthy address'],
    ['it is undone', () => provider.routings.set(NAME, routing(3, US, EU)), 'undone in the meantime'],
  ])('leaves the connections open if %s during the wait', async (_, happen, message) => {
    provider.servers = async () => (happen(), [{ server: 'ns1', state: 'current' }]);
    await expect(drainRegion(await plan('drain'), drain)).rejects.toThrow(message);
    expect(drainedMs).toBeNull();
  });

  it('fails if the traffic stays, and can be repeated', async () => {
    busyUntilMs = 80_000;
    await expect(drainRegion(await plan('drain'), drain)).rejects.toThrow('still receives 100.0 requests per second');
    expect(await drainRegion(await plan('drain'), drain)).toBe(true);
  });

  it.each([true, false])('survives a lost response (applied: %s)', async (isApplied) => {
    vi.spyOn(provider, 'replace').mockImplementationOnce(async (_name, _before, after) => {
      if (isApplied) provider.routings.set(NAME, after);
      throw new DnsError('uncertain', 'no response');
    });
    expect([await drainRegion(await plan('drain'), drain), published()]).toEqual([true, ['us']]);
  });

  it('is undone only once the region is healthy', async () => {
    await drainRegion(await plan('drain'), drain);
    unhealthy.add('eu');
    await expect(undoDrain(await plan('undo'), drain)).rejects.toThrow('status 503; DNS was not changed');
    expect(published()).toEqual(['us']);
    [unhealthy, drainedMs] = [new Set(), 0];
    await undoDrain(await plan('undo'), drain);
    expect([published(), drainedMs]).toEqual([['us', 'eu'], null]);
  });
});

describe('a plan', () => {
  it('rejects a name with another owner, and an unknown region', async () => {
    await expect(plan('drain', 'asia')).rejects.toThrow('has no region "asia"');
    managed = { ...managed, owner: 'staging' };
    await expect(plan('sync')).rejects.toThrow('belongs to the owner films, not staging');
  });

  it('rejects a new region that is unhealthy, and weights that a provider lacks', async () => {
    unhealthy.add('asia');
    managed = { ...managed, targets: [US, target('asia', '192.0.2.3')] };
    expect(unsafeReason(await plan('sync'))).toContain('asia would get traffic');
    managed = { ...managed, targets: [US, { ...EU, weight: 5 }], providers: [new MemoryProvider('plain', false)] };
    expect(unsafeReason(await plan('sync'))).toContain('plain has no weights');
  });

  it('continues without a vendor that is down, and later repairs it without undoing the drain', async () => {
    const second = new MemoryProvider('second');
    second.routings.set(NAME, routing(1, US, EU));
    managed = { ...managed, providers: [second, provider] };
    vi.spyOn(second, 'read').mockRejectedValueOnce(new DnsError('uncertain', 'no response'));
    expect([await drainRegion(await plan('drain'), drain), published()]).toEqual([false, ['us']]);
    const repair = await plan('sync');
    expect(planLines(NAME, repair)).toContain('the providers differ; this plan makes them equal');
    expect([await applyPlan(NAME, repair, drain), published(second), published()]).toEqual([true, ['us'], ['us']]);
  });
});
