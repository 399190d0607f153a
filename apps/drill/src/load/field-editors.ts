/**
 * Checks updates of fields. Each round adds a new item, changes several of its fields at once through different gateways, and reads
 * the whole list. Every other round also changes one field back, which must win over the first change.
 *
 * A schema may allow only two values for a field, so the history records each field as `changed` or `reverted`. Any other value is
 * recorded as it is, and no write explains it.
 */
import { type HttpRequest, payloadOf } from '@app/client/core';
import type { Operation, WriteOperation } from '@app/history';
import { PAGE, requestOf } from './action.js';
import { itemsIn, listPath, parseJson } from './checked-list.js';
import { excerptOf } from './finding.js';
import type { LoadPlan } from './load-plan.js';
import type { PlainEnvironment } from './plain-devices.js';
import { editingUser, filmName } from './population.js';
import { storedFormOf } from './stored-values.js';

const ROUNDS_MAX = 200;
const PAUSE_LEAST_MS = 300;
/** A round has about five requests, so the rounds add at most a fifth to the drill's rate. */
const REQUESTS_PER_PAUSE = 25;
const TIMEOUT_LEAST_MS = 1_000;

interface Entry {
  readonly itemId: string;
  readonly value: Readonly<Record<string, unknown>> | null;
}

const isStoredAs = (sent: unknown, stored: unknown): boolean => storedFormOf(sent ?? null, stored ?? null) !== null;
const otherThan = (added: unknown, choices: readonly unknown[]): unknown => choices.find((choice) => !isStoredAs(choice, added));

export class FieldEditors {
  readonly #added = new Map<string, Entry['value']>();
  readonly #reverts = new Map<string, WriteOperation>();
  readonly #user: string;
  #rotation = 0;
  #isStopped = false;
  #wake = (): void => {};
  #running = Promise.resolve();

  /** @param plan its list must have `fields` */
  constructor(
    private readonly plan: LoadPlan,
    private readonly environment: PlainEnvironment,
  ) {
    this.#user = editingUser(plan);
  }

  start(): void {
    this.#running = this.#run();
  }

  /** @param done called after the last read */
  stop(done: () => void): void {
    this.#isStopped = true;
    this.#wake();
    void this.#running.finally(done);
  }

  async #run(): Promise<void> {
    const { plan } = this;
    const pauseMs = Math.max(PAUSE_LEAST_MS, plan.durationMs / ROUNDS_MAX, (1_000 * REQUESTS_PER_PAUSE) / plan.ratePerS);
    for (let round = 0; round < ROUNDS_MAX && !this.#isStopped; round++) {
      await this.#edit(filmName(plan, round), round % 2 === 1);
      await this.#read();
      await new Promise<void>((resolve) => {
        const cancel = this.environment.clock.after(this.#isStopped ? 0 : pauseMs, resolve);
        this.#wake = () => (cancel(), resolve());
      });
    }
    await this.#read();
  }

  async #edit(film: string, reverts: boolean): Promise<void> {
    const { list } = this.plan;
    const user = this.#user;
    const begin = (write: Pick<WriteOperation, 'kind' | 'value' | 'fields' | 'appliedTo'>, name = ''): WriteOperation =>
      this.environment.recorder.beginWrite({ session: `editor/${name}`, user, film, level: 'QUORUM', ...write });
    const sender = { name: 'editor', user, readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null } as const;
    const put = requestOf({ kind: 'add', film }, sender, { session: null, retry: null, tracePrefix: undefined }, list);
    const added = (payloadOf(parseJson((await this.#send(begin({ kind: 'add', value: film }), put)) ?? '')) as Entry | undefined)
      ?.value;
    if (!added) return;
    this.#added.set(film, added);
    const update = (name: string, value: unknown, mark: 'changed' | 'reverted'): Promise<string | null> => {
      const record = begin({ kind: 'update', fields: { [name]: mark }, appliedTo: film }, name);
      if (mark === 'reverted') this.#reverts.set(`${film}/${name}`, record);
      return this.#send(record, { ...put, method: 'PATCH', body: JSON.stringify({ fields: { [name]: value } }) });
    };
    await Promise.all(
      Object.entries(list!.fields!).map(async ([name, choices], at) => {
        const other = otherThan(added[name], choices);
        if (other === undefined) return;
        const changed = await update(name, other, 'changed');
        if (changed !== null && reverts && at === 0) await update(name, added[name] ?? null, 'reverted');
      }),
    );
  }

  async #read(): Promise<void> {
    const read = this.environment.recorder.beginRead({ session: 'editor/', user: this.#user, level: 'QUORUM' });
    const path = `${listPath(this.plan.list, this.#user)}?limit=${PAGE}`;
    const body = await this.#send(read, { method: 'GET', path, headers: { consistency: 'quorum' } });
    if (body === null) return;
    const items = itemsIn(body, this.plan.list) ?? [];
    read.films = items.map(({ id }) => id);
    read.values = Object.fromEntries(read.films.map((film) => [film, film]));
    read.fields = Object.fromEntries(
      items.map(({ id, value }) => [id, this.#marksOf({ itemId: id, value: value as Entry['value'] })]),
    );
  }

  #marksOf({ itemId, value }: Entry): Record<string, string> {
    const added = this.#added.get(itemId);
    const marks = Object.entries(added && value ? this.plan.list!.fields! : {}).flatMap(([name, choices]) => {
      const shown = value![name];
      if (!isStoredAs(added![name], shown))
        return [
          [name, isStoredAs(otherThan(added![name], choices), shown) ? 'changed' : excerptOf(JSON.stringify(shown ?? null))],
        ];
      return (this.#reverts.get(`${itemId}/${name}`)?.outcome ?? 'refused') === 'refused' ? [] : [[name, 'reverted']];
    });
    return Object.fromEntries(marks) as Record<string, string>;
  }

  /** Makes one attempt at the next gateway of the first region. Resolves with the body, or with null after a failure. */
  #send(record: Operation, request: HttpRequest): Promise<string | null> {
    const { gateways, regions, patience } = this.plan;
    const { http, clock, recorder } = this.environment;
    const own = [...gateways.keys()].filter((gateway) => regions?.[gateway] === regions?.[0]);
    if (regions !== undefined) recorder.sentTo(record, regions[0]!);
    return new Promise((resolve) => {
      const end = (outcome: Operation['outcome'], body: string | null = null): void => {
        recorder.ended(record, outcome);
        resolve(body);
      };
      const close = http.send(own[this.#rotation++ % own.length]!, request, (result) => {
        cancelTimeout();
        if (result.kind === 'answer') record.traceId = result.headers['trace-id'];
        if (result.kind === 'answer' && result.status === 200) end('acknowledged', result.body);
        else end(result.kind === 'not-sent' ? 'refused' : 'unknown');
      });
      const cancelTimeout = clock.after(Math.max(TIMEOUT_LEAST_MS, patience.patienceMs), () => (close(), end('unknown')));
    });
  }
}
