/** Compares conditional writes of a bookmark with plain ones, on three hosts, and then lets clients contend for one bookmark. */
import { Agent } from 'node:http';
import { inParallel, type LoadRequest, send } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { startHosts } from './hosts.js';
import { type Finding, median, prose } from './report.js';
import { sumOfCpu } from './system-counters.js';

const CONTENDERS = 20;
/** The CPU of a write is measured with this many in flight, and its latency with one. */
const IN_FLIGHT = 16;

export async function conditionalWrites(bench: Bench): Promise<Finding> {
  const { seconds, rounds, warmSeconds } = bench.size;
  const hosts = await startHosts(bench, 'conditional-writes');
  const agent = new Agent({ keepAlive: true });
  const failures: string[] = [];
  const pids = hosts.pids()['hosts']!;
  const urlOf = (index: number, user: string): string =>
    `${hosts.urls[index % hosts.urls.length]}/v1/users/${user}/bookmarks/heat-1995`;
  let nextUser = 0;

  /** Resolves with false if the condition was false. */
  async function put(url: string, secondsWatched: number, condition?: LoadRequest['headers']): Promise<boolean> {
    const headers = { 'content-type': 'application/json', ...condition };
    const { failure } = await send(agent, { method: 'PUT', url, headers, body: JSON.stringify({ secondsWatched }) });
    if (failure !== null && !(condition && failure.startsWith('412'))) failures.push(failure);
    return failure === null;
  }

  async function read(url: string): Promise<{ tag: string; count: number }> {
    let count = 0;
    const onBody = (body: Buffer): void => void (count = JSON.parse(body.toString()).secondsWatched);
    const { failure, headers } = await send(agent, { method: 'GET', url, headers: { consistency: 'quorum' }, onBody });
    if (failure !== null) failures.push(failure);
    return { tag: headers.etag ?? '""', count };
  }

  /** Overwrites each of many bookmarks once. The tags are read beforehand, so that only the writes are measured. */
  async function measure(isConditional: boolean, inFlight: number, count: number): Promise<{ cpuUs: number; latencyMs: number }> {
    const urls = Array.from({ length: count }, (_, index) => urlOf(index, `user-${nextUser++}`));
    const [tags, latenciesMs]: [string[], number[]] = [[], []];
    const forEach = (width: number, task: (url: string, index: number) => Promise<void>): Promise<void> =>
      inParallel(
        width,
        (index) => index < count,
        (index) => task(urls[index]!, index),
        agent,
      );
    await forEach(IN_FLIGHT, async (url, index) => {
      await put(url, 1);
      tags[index] = (await read(url)).tag;
    });
    const beforeUs = sumOfCpu(pids);
    await forEach(inFlight, async (url, index) => {
      const sentMs = performance.now();
      if (!(await put(url, 2, isConditional ? { 'if-match': tags[index]! } : undefined)))
        failures.push('an uncontended write failed');
      latenciesMs.push(performance.now() - sentMs);
    });
    return { cpuUs: (sumOfCpu(pids) - beforeUs) / count, latencyMs: median(latenciesMs) };
  }

  /** Resolves with the increments per second, and the writes that each of them took. */
  async function contend(): Promise<[perSecond: number, tries: number]> {
    await put(urlOf(0, 'contended'), 0);
    const startMs = performance.now();
    let [acknowledged, sent] = [0, 0];
    const increment = async (index: number): Promise<void> => {
      const url = urlOf(index, 'contended');
      const { tag, count } = await read(url);
      sent++;
      if (await put(url, count + 1, { 'if-match': tag })) acknowledged++;
    };
    await inParallel(CONTENDERS, () => performance.now() < startMs + 2_000 * seconds, increment, agent);
    const perSecond = (1_000 * acknowledged) / (performance.now() - startMs);
    const { count } = await read(urlOf(0, 'contended'));
    if (count !== acknowledged) failures.push(`the counter is ${count} after ${acknowledged} increments`);
    return [perSecond, sent / acknowledged];
  }

  try {
    const count = Math.ceil(150 * seconds);
    for (const endMs = performance.now() + 500 * warmSeconds; performance.now() < endMs;) await measure(true, IN_FLIGHT, count);
    const results: number[][] = [];
    while (results.length < rounds) {
      const round: number[] = [];
      for (const isConditional of [false, true])
        round.push(
          (await measure(isConditional, 1, Math.ceil(count / 6))).latencyMs,
          (await measure(isConditional, IN_FLIGHT, count)).cpuUs,
        );
      results.push(round);
    }
    const [plainMs = 0, plainUs = 0, ms = 0, us = 0] = [0, 1, 2, 3].map((at) => median(results.map((round) => round[at]!)));
    const [perSecond, tries] = await contend();
    return {
      name: 'Conditional writes',
      summary: prose`On three hosts, a write with \`If-Match\` takes ${ms} ms and ${us} µs of CPU if no other write contends for its
        item. The same write without a condition takes ${plainMs} ms and ${plainUs} µs. When ${CONTENDERS} clients add 1 to the same
        item by a read and a conditional write, it gets ${perSecond} increments per second, and each takes ${tries} attempts.`,
      how: `The median latency of one PUT of a bookmark at a time, and the CPU of all hosts per PUT with ${IN_FLIGHT} in flight.`,
      // A plain write has one durable round, and a conditional one has three.
      goals: [{ what: 'Latency of a conditional write against a plain one', value: ms / plainMs, atMost: 3, unit: '' }],
      failures,
      table: [
        ['Write', 'Latency, ms', 'CPU, µs'],
        ['plain', plainMs, plainUs],
        ['conditional', ms, us],
      ],
    };
  } finally {
    agent.destroy();
    await hosts.stop();
  }
}
