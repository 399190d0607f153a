/**
 * Measures whether a user who far exceeds the rate limit slows down other users, and what a rejection costs. Unlike in
 * production, the noisy client competes for the same cores. A third of the rounds therefore send its requests to a bare server as
 * a control, and only the additional slowdown is attributed to the cluster.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { build, type Histogram } from 'hdr-histogram-js';
import { ended, endWithParent } from '../test/support/child-processes.js';
import { failuresText, type LoadRequest, runOpenLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import type { NoisyPlan, NoisyResult } from './noisy-load.js';
import { type Finding, median, prose } from './report.js';
import { measureLoad } from './measure-load.js';
import { startHello, startTriptych, type Server } from './targets.js';
import { halfAndHalfOf } from './users.js';

/**
 * Requests per second per user and gateway. This is below the default, so that the noisy user's accepted requests are negligible.
 */
const USER_LIMIT = 2;
const TIMES_LIMIT = 50;
/** Multiplies the number of rounds. Many short rounds cancel out drift in the machine's speed. */
const TURNS = 4;

interface Turns {
  readonly what: string;
  /** The server that receives the noisy user's requests. */
  readonly target: Server | null;
  readonly latencies: Histogram;
  requests: number;
  readonly failures: string[];
  served: number;
  readonly refused: string[];
}

export async function noisyUser(bench: Bench): Promise<Finding> {
  const { programs, directory, log, size } = bench;
  const { seconds, rounds, warmSeconds, inFlight, ownZones: zones, nodesPerZone, users, othersPerSecond } = size;
  const servers: Pick<Server, 'stop'>[] = [];
  try {
    log('starting a cluster with access control');
    const cluster = await startTriptych({
      programs,
      directory,
      name: 'Access control',
      zones,
      nodesPerZone,
      auth: true,
      more: { TRIPTYCH_USER_LIMIT: String(USER_LIMIT) },
    });
    servers.push(cluster);
    const hello = await startHello(programs);
    servers.push(hello);
    const headersOf = async (user: string): Promise<Record<string, string>> => ({
      authorization: `Bearer ${await cluster.cluster.tokenFor({ user })}`,
    });
    const headers = await Promise.all(Array.from({ length: users }, (_, user) => headersOf(`user-${user}`)));
    const next = halfAndHalfOf(cluster, users, (user) => headers[user]!);
    const noisyHeaders = await headersOf('noisy');

    // Services are exempt from rate limits, so their closed loop is never rejected.
    const serviceHeaders = { authorization: `Bearer ${await cluster.cluster.tokenFor({ user: 'bench', role: 'service' })}` };
    const served = { server: cluster, next: halfAndHalfOf(cluster, users, () => serviceHeaders) };
    const refused = {
      server: cluster,
      next: (index: number): LoadRequest => ({
        method: 'GET',
        url: `${cluster.urls[index % cluster.urls.length]}/v1/users/noisy/favorites`,
        headers: noisyHeaders,
      }),
    };
    const turnSeconds = seconds / 2;
    const [servedUs, refusedUs]: [number[], number[]] = [[], []];
    log('warming up');
    for (const load of [served, refused]) await measureLoad(load, inFlight, warmSeconds / 2);
    for (let round = 0; round < rounds; round++) {
      servedUs.push((await measureLoad(served, inFlight, turnSeconds)).cpuUsPerRequest);
      refusedUs.push((await measureLoad(refused, inFlight, turnSeconds)).cpuUsPerRequest);
      log(
        `round ${round + 1} of ${rounds}: accepted ${servedUs.at(-1)!.toFixed(0)} us, rejected ${refusedUs.at(-1)!.toFixed(0)} us`,
      );
    }

    const noisy = startNoisyLoad(programs);
    servers.push(noisy);
    const perSecond = TIMES_LIMIT * USER_LIMIT * cluster.urls.length;
    const turnsOf = (what: string, target: Server | null): Turns => ({
      what,
      target,
      latencies: build({ highestTrackableValue: 60_000_000 }),
      requests: 0,
      failures: [],
      served: 0,
      refused: [],
    });
    const all = [turnsOf('none', null), turnsOf('a bare server', hello), turnsOf('the cluster', cluster)] as const;
    for (let round = 0; round < rounds * TURNS; round++) {
      for (let turn = 0; turn < all.length; turn++) {
        // Rotate the order, so that each target goes first equally often.
        const turns = all[(round + turn) % all.length]!;
        if (turns.target !== null) await noisy.begin({ urls: turns.target.urls, headers: noisyHeaders, perSecond });
        const { requests, latencies, failures } = await runOpenLoop({ perSecond: othersPerSecond, seconds, next });
        turns.latencies.add(latencies);
        turns.requests += requests;
        turns.failures.push(...failures);
        if (turns.target === null) continue;
        const result = await noisy.end();
        turns.served += result.served;
        turns.refused.push(...result.refused);
      }
      log(
        `round ${round + 1} of ${rounds * TURNS}: p50 so far ${all.map((turns) => `${msAt(50, turns).toFixed(1)} ms (noisy user's target: ${turns.what})`).join(', ')}`,
      );
    }
    const [, elsewhere, here] = all;
    const share = median(refusedUs.map((us, round) => us / servedUs[round]!));
    const relative = (percentile: number): number => msAt(percentile, here) / msAt(percentile, elsewhere);
    return {
      name: 'A noisy user',
      summary: prose`One user sends ${TIMES_LIMIT} times the rate limit, while ${users} others send ${othersPerSecond} requests per
        second in total. Their median latency is ${relative(50)} times as high as when that user targets another server.
        A rejected request costs ${median(refusedUs)} µs of CPU, and an accepted request ${median(servedUs)} µs.`,
      failures: all.flatMap(({ failures }) => failures),
      how: [
        `A rejected request costs ${median(refusedUs).toFixed(0)} us of CPU, and an accepted request ${median(servedUs).toFixed(0)} us (medians of ${rounds} interleaved closed loops of ${turnSeconds} s).`,
        `To measure latency, ${users} users send the mixed workload at ${othersPerSecond} requests per second in total. One noisy user sends ${perSecond} per second,`,
        `${TIMES_LIMIT} times the rate limit, either to the cluster or to a bare server that rejects every request. Each case runs for ${rounds * TURNS} rounds of ${seconds} s.`,
        'The latencies and failures are those of the other users.',
      ].join('\n'),
      goals: [
        {
          what: 'CPU per request rejected by the rate limit, relative to an accepted request',
          value: share,
          atMost: 0.1,
          unit: '',
        },
        {
          what: `median latency of other users while one user sends ${TIMES_LIMIT} times the rate limit, relative to the bare server case`,
          value: relative(50),
          atMost: 1.2,
          unit: '',
        },
      ],
      table: [
        ['target of the noisy user', 'p50 ms', 'p99 ms', 'failed', 'noisy requests accepted', 'noisy requests rejected'],
        ...all.map((turns) => [
          turns.what,
          msAt(50, turns),
          msAt(99, turns),
          `${failuresText(turns.failures)} of ${turns.requests}`,
          turns.served,
          failuresText(turns.refused),
        ]),
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

const msAt = (percentile: number, { latencies }: Turns): number => latencies.getValueAtPercentile(percentile) / 1_000;

function startNoisyLoad(programs: string): {
  begin(plan: NoisyPlan): Promise<void>;
  end(): Promise<NoisyResult>;
  stop(): Promise<void>;
} {
  const child = fork(path.join(programs, 'bench', 'noisy-load.js'));
  endWithParent(child);
  const lost = new AbortController();
  child.once('exit', () => lost.abort(new Error("the noisy user's load generator has exited")));
  const answerTo = async (message: NoisyPlan | 'end'): Promise<unknown> => {
    const answered = once(child, 'message', { signal: lost.signal });
    child.send(message);
    return ((await answered) as unknown[])[0];
  };
  return {
    /** Resolves once the user's requests are being rejected. */
    begin: async (plan) => void (await answerTo(plan)),
    end: async () => (await answerTo('end')) as NoisyResult,
    stop: () => ended(child, () => child.disconnect()),
  };
}
