/** The load generator process. It serves the calls in load/generator-calls.ts, and exits with its parent. */
import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { payloadOf } from '@app/client/core';
import { HistoryRecorder, type Level, type Operation } from '@app/history';
import { concurrently, tuneV8, waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { SeededRandom } from '@app/time';
import { filledIn, PAGE } from './load/action.js';
import { type Item, itemsIn, listPath, parseJson } from './load/checked-list.js';
import { closedLoop } from './load/closed-loop.js';
import { Device, type DeviceEnvironment } from './load/device.js';
import { FieldEditors } from './load/field-editors.js';
import type { ContentChecks } from './load/finding.js';
import { FollowedWrites } from './load/followed-writes.js';
import {
  FillFailed,
  type FromGenerator,
  type GeneratorCalls,
  type ListsByGateway,
  type RunRecord,
  type ToGenerator,
} from './load/generator-calls.js';
import { StallDetector } from './load/stall-detector.js';
import { LiveCounts } from './load/live-figures.js';
import { LINEARIZABLE_FILMS, type LoadPlan } from './load/load-plan.js';
import { machineClock as clock } from './load/machine-clock.js';
import { NodeHttp } from './load/node-http.js';
import { OpenLoop } from './load/open-loop.js';
import { pace } from './load/pace.js';
import { PlainDevice } from './load/plain-devices.js';
import {
  editingUser,
  filmName,
  linearizableUsers,
  ownUsers,
  plainUsers,
  Population,
  probingUser,
  userName,
} from './load/population.js';
import type { ClaimedAnswer, Sample } from './load/sample.js';
import { storedFormOf, StoredValues } from './load/stored-values.js';
import { Watchers } from './load/watchers.js';

const PRIORITY = -10;
const LIVE_EVERY_MS = 1_000;
const AT_ONCE = 32;
const SWEEP_AT_ONCE = 2;
const READ_WITHIN_MS = 10_000;
const READ_PAUSE_MS = 150;
const ACCESS = { token: process.env['TRIPTYCH_TOKEN'], ca: process.env['DRILL_CA'] };

class Generator implements GeneratorCalls {
  #plan!: LoadPlan;
  #http!: NodeHttp;
  #pace!: () => Promise<void>;
  #omitted: readonly number[] = [];
  #loop: OpenLoop | null = null;
  #random!: SeededRandom;
  #population!: Population;
  #recorder!: HistoryRecorder;
  #values!: StoredValues;
  #followed: FollowedWrites | undefined;
  #claims: ClaimedAnswer[] = [];

  async prepare(plan: LoadPlan): Promise<{ lists: number; films: number }> {
    this.#plan = plan;
    this.#http = new NodeHttp(plan.gateways, ACCESS);
    this.#pace = pace(plan.setUpPerS && plan.setUpPerS / (plan.generators ?? 1));
    this.#random = new SeededRandom(plan.seed);
    this.#recorder = new HistoryRecorder(() => clock.monotonicMs(), plan.generatorIndex ? `${plan.generatorIndex}/` : '');
    this.#values = new StoredValues(plan);
    const environment: DeviceEnvironment = {
      http: this.#http,
      clock,
      recorder: this.#recorder,
      list: plan.list,
      values: this.#values,
      gateways: plan.gateways.length,
      regions: plan.regions,
      patience: plan.patience,
      tracePrefix: plan.tracePrefix,
      onClaim: (answer) => void this.#claims.push(answer),
    };
    const otherBodies = await this.#acceptedBodies();
    this.#population = new Population({ ...plan, ...(otherBodies && { otherBodies }) }, environment, this.#random);
    if (Object.values(plan.routes ?? {}).some(({ readBack }) => readBack)) this.#followed = new FollowedWrites(environment);
    const films = Array.from({ length: plan.listSize }, (_, index) => filmName(plan, 2 * index));
    const own = new Set(ownUsers(plan));
    const adds = [
      ...Array.from({ length: plan.users }, (_, index) => ({ user: userName(plan, index), films, level: 'QUORUM' as Level })),
      ...linearizableUsers(plan).map((user) => ({
        user,
        films: films.slice(0, LINEARIZABLE_FILMS / 2),
        level: 'LINEARIZABLE' as Level,
      })),
    ].filter(({ user }) => own.has(user));
    await concurrently(adds, this.#atOnce, async ({ user, films, level }, index) => {
      const profile = {
        name: `fill-${user}`,
        user,
        kind: 'roaming',
        readLevel: level,
        writeLevel: level,
        fallback: null,
        keepsToken: false,
        home: index % plan.gateways.length,
      } as const;
      const device = new Device(profile, { ...environment, patience: { ...plan.patience, patienceMs: 5_000, giveUpMs: 30_000 } });
      for (const [at, film] of films.entries()) {
        const body = otherBodies?.[(index + at) % (otherBodies.length + 1)];
        await this.#pace();
        const { ok, status, code } = await new Promise<Sample>((resolve) =>
          device.perform({ kind: 'add', film, body }, clock.monotonicMs(), resolve),
        );
        if (status === 400 && plan.list !== undefined)
          throw new CommandError(`${plan.list.name} rejected the body ${plan.list.body}: pass a valid value with --value JSON`);
        if (!ok) throw new FillFailed(`could not fill the lists: ${status === null ? 'no response' : `${status} ${code ?? ''}`}`);
      }
    });
    return { lists: adds.length, films: adds.reduce((sum, { films }) => sum + films.length, 0) };
  }

  peak({ inFlight, durationMs }: { inFlight: number; durationMs: number }): Promise<{ perSecond: number }> {
    return new Promise((resolve) => {
      const one = (ended: (ok: boolean) => void): void => {
        const { device, action, release } = this.#population.nextOwn();
        device.perform(action, clock.monotonicMs(), ({ ok }) => {
          release();
          ended(ok);
        });
      };
      closedLoop(inFlight, durationMs, clock, one, (ok, tookMs) => resolve({ perSecond: (ok * 1_000) / tookMs }));
    });
  }

  async run(startMs = clock.monotonicMs()): Promise<RunRecord> {
    const samples: Sample[] = [];
    this.#claims = [];
    const live = new LiveCounts();
    const lateness = new StallDetector(clock);
    const watchers = this.#watchers();
    const reporting = setInterval(() => send({ live: live.take() }), LIVE_EVERY_MS);
    const onSample = (sample: Sample): void => {
      samples.push(sample);
      live.add(sample);
    };
    const loop = new OpenLoop({
      plan: this.#plan,
      population: this.#population,
      clock,
      random: this.#random,
      followed: this.#followed,
      onSample,
    });
    this.#loop = loop;
    const loopBefore = performance.eventLoopUtilization();
    lateness.start();
    watchers?.start();
    const plainDevices = [...this.#plainDevices(), ...this.#fieldEditors()];
    for (const device of plainDevices) device.start();
    await new Promise<void>((resolve) => loop.start(resolve, startMs));
    await Promise.all(plainDevices.map((device) => new Promise<void>((resolve) => device.stop(resolve))));
    clearInterval(reporting);
    lateness.stop();
    const busyShare = performance.eventLoopUtilization(loopBefore).utilization;
    return { startMs, samples, claims: this.#claims, stalls: lateness.stalls, busyShare, watchers: watchers?.stop() ?? null };
  }

  stop(): Promise<void> {
    return Promise.resolve(this.#loop?.stop());
  }

  async omitZones(zones: readonly number[]): Promise<void> {
    this.#omitted = zones;
  }

  async readLists(level: 'QUORUM' | 'ONE'): Promise<readonly ListsByGateway[]> {
    const gateways = [...this.#plan.gateways.keys()].filter((zone) => !this.#omitted.includes(zone));
    const lists: ListsByGateway[] = [];
    await concurrently(ownUsers(this.#plan), this.#atOnce, async (user) => {
      const films = await Promise.all(gateways.map((gateway) => this.#readList(user, gateway, level)));
      lists.push({ user, films });
    });
    return lists;
  }

  async sweep(gateway: number): Promise<void> {
    await concurrently(ownUsers(this.#plan), SWEEP_AT_ONCE, (user) => this.#readList(user, gateway, 'QUORUM'));
  }

  history(): Promise<readonly Operation[]> {
    return Promise.resolve(this.#recorder.operations);
  }

  async checks(): Promise<ContentChecks> {
    const { findings = [], routeWrites = [] } = (await this.#followed?.finish(this.#pace)) ?? {};
    const values = this.#values;
    return {
      findings: [...values.findings, ...findings],
      valuesChecked: values.checked,
      hasVariedValues: values.isVaried,
      routeWrites,
    };
  }

  /** Tries the other bodies, because a schema can have rules that its description lacks. */
  async #acceptedBodies(): Promise<string[] | undefined> {
    const { list, otherBodies, isValueGiven, generatorIndex = 0 } = this.#plan;
    if (otherBodies === undefined) return undefined;
    const user = probingUser(this.#plan);
    const accepted: string[] = [];
    for (const [index, template] of otherBodies.entries()) {
      const film = `value-${generatorIndex}-${index}`;
      const body = filledIn(template, user, film);
      await this.#pace();
      const response = await this.#http
        .request(0, { method: 'PUT', path: `${listPath(list, user)}/${film}`, headers: {}, body })
        .catch(() => null);
      if (response?.status !== 200) continue;
      const stored: unknown = Object(payloadOf(parseJson(response.body))).value;
      if (!isValueGiven || storedFormOf(JSON.parse(body).value, stored) !== null) accepted.push(template);
    }
    return accepted;
  }

  /** QUORUM reads enter the history, where a missing film counts as lost. Linearizable lists are read at their own level. */
  async #readList(user: string, gateway: number, level: 'QUORUM' | 'ONE'): Promise<readonly string[] | null> {
    const asked: Level = level === 'QUORUM' && linearizableUsers(this.#plan).includes(user) ? 'LINEARIZABLE' : level;
    await this.#pace();
    const untilMs = clock.monotonicMs() + READ_WITHIN_MS;
    let attempts = 0;
    const read = async (): Promise<string[] | null | false> => {
      if (attempts++ > 0) await this.#pace();
      // A read that started after the deadline would be recorded in the history as rejected.
      if (clock.monotonicMs() >= untilMs) return null;
      const record =
        level === 'QUORUM' ? this.#recorder.beginRead({ session: `afterwards-${gateway}`, user, level: asked }) : null;
      const region = this.#plan.regions?.[gateway];
      if (record !== null && region !== undefined) this.#recorder.sentTo(record, region);
      const items = await new Promise<Item[] | null>((resolve) => {
        const request = {
          method: 'GET',
          path: `${listPath(this.#plan.list, user)}?limit=${PAGE}`,
          headers: { consistency: asked.toLowerCase() },
        } as const;
        const cancel = this.#http.send(gateway, request, (result) => {
          timeout();
          if (record !== null && result.kind === 'answer') record.traceId = result.headers['trace-id'];
          resolve(result.kind === 'answer' && result.status === 200 ? itemsIn(result.body, this.#plan.list) : null);
        });
        const timeout = clock.after(untilMs - clock.monotonicMs(), () => {
          cancel();
          resolve(null);
        });
      });
      const films = items?.map(({ id }) => id) ?? null;
      if (record !== null) {
        record.films = films ?? [];
        this.#values.check(record, items ?? []);
        this.#recorder.ended(record, films === null ? 'refused' : 'acknowledged');
      }
      return films ?? false;
    };
    return waitUntil(read, { intervalMs: READ_PAUSE_MS });
  }

  /** The generators together keep AT_ONCE requests in flight while they fill or read the lists. */
  get #atOnce(): number {
    return Math.ceil(AT_ONCE / (this.#plan.generators ?? 1));
  }

  #plainDevices(): PlainDevice[] {
    const { requestTimeoutMs, gateways } = this.#plan;
    if (requestTimeoutMs === undefined) return [];
    const own = ownUsers(this.#plan);
    return plainUsers(this.#plan).flatMap((user, index) => {
      const environment = { http: new NodeHttp(gateways, ACCESS), clock, recorder: this.#recorder, values: this.#values };
      return own.includes(user) ? new PlainDevice(user, index, { ...this.#plan, requestTimeoutMs }, environment) : [];
    });
  }

  #fieldEditors(): FieldEditors[] {
    if (!ownUsers(this.#plan).includes(editingUser(this.#plan))) return [];
    return [new FieldEditors(this.#plan, { http: this.#http, clock, recorder: this.#recorder })];
  }

  #watchers(): Watchers | null {
    const { watchersPerZone, gateways } = this.#plan;
    if (watchersPerZone === 0 || (this.#plan.generatorIndex ?? 0) > 0) return null;
    const pathOf = (index: number): string => `${listPath(this.#plan.list, userName(this.#plan, index))}/events`;
    return new Watchers(
      this.#http,
      gateways.flatMap((_, zone) => Array.from({ length: watchersPerZone }, (_, index) => ({ zone, path: pathOf(index) }))),
    );
  }
}

const send = (message: FromGenerator): void => void process.send?.(message);

// Raise the priority, if permitted: the generator simulates remote devices, which the cluster could not starve of CPU. Linux
// divides CPU time between sessions before processes, so the priority of the generator's session (autogroup) is raised too.
try {
  setPriority(PRIORITY);
  writeFileSync('/proc/self/autogroup', String(PRIORITY));
} catch {}

tuneV8();
const generator = new Generator();
process.on('message', ({ call, name, argument }: ToGenerator) => {
  (generator[name] as (argument: unknown) => Promise<unknown>)(argument).then(
    (answer) => send({ call, answer }),
    (error: Error) =>
      send(
        error instanceof CommandError
          ? { call, error: error.message, isExpected: true, ...(error instanceof FillFailed && { reasonCode: 'fill-failed' }) }
          : { call, error: error.stack ?? String(error) },
      ),
  );
});
process.on('disconnect', () => process.exit(0));
