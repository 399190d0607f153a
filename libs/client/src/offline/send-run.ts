/**
 * Sends the queue in order, until it is empty or a request fails. A change that is sent without delay is an ordinary write. A
 * delayed change is first checked against the server's state (run-checks.ts). It is then sent on the condition that the item is
 * still as checked. A batch cannot hold conditions, so consecutive removals are sent several at a time instead.
 */
import type { AskOptions } from '../call-options.js';
import type { ClientError } from '../client-error.js';
import { idOf, type Listed } from '../core/followed-list.js';
import type { Asked } from '../flight.js';
import { shapeOf } from '../list-shape.js';
import { batchOf } from '../list-writes.js';
import type { OpenList } from '../open-list.js';
import type { BatchResponse, BatchResult } from '../outcome.js';
import { IF_ABSENT } from '../reads.js';
import { isItemwise } from './change.js';
import { type Entry, isSameWrite, LIKELY, NONE, type Placed, stampOf } from './conflict-rule.js';
import { conflictOf, endingOf, erased, isListRejected, isRejection, mayBeWrongToken, rejected } from './endings.js';
import { type Ending, withEach, withEndings } from './queue-edits.js';
import type { Resumable } from './queue-state.js';
import { RunChecks } from './run-checks.js';
import type { RunEnvironment } from './run-environment.js';

/** A change that has waited this long behind others is delayed, even if no request has failed. */
const PROMPT_MS = 1_000;
/** A proxy's CORS rules may lack `Write-Age` or `If-Match`, which looks like a network failure. After this many, one write has neither. */
const UNANSWERED_MAX = 2;
const REMOVALS_AT_ONCE = 8;

/** Whether a batch can hold the change. For a value of a map, its result would not tell which value was replaced. */
const isPlain = ({ list, type, position }: Entry): boolean => !isItemwise({ list }) && !/set|update/.test(type) && !position;

const isDating = ({ type }: Entry): boolean => type !== 'move' && type !== 'remove';

/** Makes a condition cover the item's position too. Gateways of 0.4.0 ignore the suffix, like one that a proxy has added. */
const conditionAt = (condition: Asked['headers'], position = ''): Asked['headers'] =>
  condition && condition['if-match'] && /^\w+$/.test(position)
    ? { 'if-match': condition['if-match'].replace(/([\w-]{22}).*/, `$1-at-${position}"`) }
    : condition;

/** What a delayed change was decided on. */
interface Checked {
  readonly theirs: Placed | null;
  /** The headers that make the write depend on that entry. */
  readonly condition?: Asked['headers'];
}

export class SendRun {
  private readonly checks: RunChecks;
  private hasBatches = true;
  /** The list of the last write, if that had a condition and succeeded. No earlier write of that list can then be pending. */
  private conditionalList: string | false = false;
  /** The entry on which each change's condition has last failed. */
  private readonly failedOn = new Map<string, Placed | null>();
  /** The time spent on checking resolved changes. If it delayed them, a slow network could hold them again each time. */
  private erasureChecksMs = 0;
  /** Each gateway is tried once. A retry after a pause is a delayed change, and needs a check. */
  private readonly options: AskOptions;

  constructor(private readonly environment: RunEnvironment) {
    this.options = { triesMax: 1, signal: environment.signal };
    this.checks = new RunChecks(environment, this.options);
  }

  private get sendsAges(): boolean {
    return this.environment.ages.unansweredCount < UNANSWERED_MAX;
  }

  /** Rejects with the error that interrupted the run. */
  async run(): Promise<void> {
    const { checks } = this;
    try {
      for (;;) {
        const { changes, resumable } = this.environment.state();
        const [first] = changes;
        if (!first) return;
        const isPrompt = !resumable && this.isPrompt(first);
        if (isPrompt && this.mayBeErased(first)) {
          const startMs = this.nowMs();
          await checks.check(first);
          this.erasureChecksMs += this.nowMs() - startMs;
        } else if (!isPrompt && !checks.covers(first)) await checks.check(first);
        else if (resumable) await this.resume(changes.slice(0, resumable.ids.length), resumable);
        else {
          const removals = this.removalsAtFront(changes);
          if (removals.length < 2) await this.sendFront(first, changes, isPrompt);
          else {
            // The next run must not begin while one of them is under way.
            const sending = removals.map((entry) => this.sendFront(entry, [], false, true));
            await Promise.all(sending.map((each) => each.catch(() => {})));
            await Promise.all(sending);
          }
        }
      }
    } finally {
      checks.close();
    }
  }

  private nowMs(): number {
    return this.environment.parts.ports.clock.monotonicMs();
  }

  private isPrompt({ id, wasHeld }: Entry): boolean {
    return this.nowMs() - this.environment.madeMs.get(id)! < PROMPT_MS + (wasHeld ? this.erasureChecksMs : 0);
  }

  /** Whether even a prompt change needs a check, because its list may have been erased while the change was held. */
  private mayBeErased({ id, wasHeld }: Entry): boolean {
    return !!wasHeld && !this.checks.assessed.has(id);
  }

  /** Returns delayed removals of different items, whose order makes no difference. */
  private removalsAtFront(changes: readonly Entry[]): Entry[] {
    const front = changes.slice(0, REMOVALS_AT_ONCE);
    const end = front.findIndex(
      (entry, at) =>
        entry.type !== 'remove' ||
        entry.list !== this.conditionalList ||
        this.isPrompt(entry) ||
        !this.checks.covers(entry) ||
        front.findIndex((each) => idOf(each) === idOf(entry)) < at,
    );
    return end < 0 ? front : front.slice(0, end);
  }

  /** Sends the first change, together with the adds and removals that can share its batch. */
  private async sendFront(first: Entry, changes: readonly Entry[], isPrompt: boolean, isUnordered = false): Promise<void> {
    const { parts } = this.environment;
    const { checks } = this;
    const list = checks.listOf(first.list);
    let checked: Checked = { theirs: null };
    try {
      if (!isPrompt) checked = await this.checkItem(first);
    } catch (error) {
      return this.reject([first], error as ClientError);
    }
    const { theirs, condition } = checked;
    const decision = isPrompt ? 'send' : checks.decide(first, theirs);
    if (decision === 'done') return this.skip(first, theirs);
    if (decision === 'changed' || decision === 'unknown') {
      return this.end([{ entry: first, conflict: conflictOf(decision, false, theirs) }]);
    }
    // Without a condition, a removal needs its retry token, so the loop must send it on its own.
    if (isUnordered && !condition) {
      this.conditionalList = false;
      return;
    }

    const isRefresh = decision === 'refresh';
    const isLimited = !isPrompt && list.isLimited;
    // An item that is in place still needs its position if it has been evicted since the check.
    const position = isLimited && list.entries.shows(first) ? first.position : undefined;
    const group = [
      isRefresh
        ? { ...first, position, isUnsure: first.isUnsure && first.wasSent }
        : { ...first, isUnsure: decision === 'unsure' },
    ];
    // A request has one age, and a batch removes before it adds. In a list with limits, either could change what is evicted.
    const mayCombine = this.hasBatches && isPlain(first) && !isRefresh && !isLimited && !condition;
    for (const entry of mayCombine ? changes.slice(1, shapeOf(first.list).batchMax) : []) {
      if (entry.list !== first.list || !isPlain(entry) || group.some((each) => idOf(each) === idOf(entry))) break;
      if (isPrompt ? !this.isPrompt(entry) || this.mayBeErased(entry) : !checks.covers(entry) || checks.theirs(entry)) break;
      const next = isPrompt ? 'send' : checks.decide(entry);
      if (next !== 'send' && next !== 'unsure') break;
      group.push({ ...entry, isUnsure: next === 'unsure' });
    }
    // Without a condition, only a batch reveals a change that arrived after the check.
    const isBatch = this.hasBatches && isPlain(first) && !condition && (group.length > 1 || !isPrompt);
    await this.send(
      group,
      { ids: group.map(({ id }) => id), isBatch, device: parts.device, retryToken: '' },
      isPrompt,
      checked,
      isRefresh,
      isUnordered,
    );
  }

  /** An add without a position needs no condition if its item was absent, because it neither replaces nor moves an item. */
  private async checkItem(entry: Entry): Promise<Checked> {
    const { parts, copyOf } = this.environment;
    const { id, type } = entry;
    const itemId = idOf(entry);
    const read = (): ReturnType<OpenList['readForWrite']> => parts.listOf(entry.list).readForWrite(itemId, this.options);
    let theirs: Placed | null;
    let condition: Asked['headers'];
    if (isItemwise(entry)) {
      [theirs, condition] = await read();
      copyOf(entry.list).known.remember(itemId, theirs);
    } else {
      theirs = this.checks.theirs(entry);
      // The path of the item `events` is the event stream.
      if (itemId === 'events' || !/send|unsure|refresh/.test(this.checks.decide(entry))) return { theirs };
      if (!theirs) condition = type === 'add' && !entry.position ? undefined : IF_ABSENT;
      else {
        // An application may deny the read of a single item.
        const [now, headers] = await read().catch((error: ClientError) => {
          if (error.advice === 'retry') throw error;
          return [theirs, undefined] as const;
        });
        [theirs, condition] = [now && { ...now, position: theirs.position }, conditionAt(headers, theirs.position)];
      }
    }
    // A condition that has failed on an unchanged entry always will, as with an interceptor that adds the time to each response.
    const failed = this.failedOn.get(id);
    const isFutile = failed !== undefined && isSameWrite(failed, theirs) && Object(failed).position === Object(theirs).position;
    return { theirs, condition: isFutile || !this.sendsAges ? undefined : condition };
  }

  /** Ends a move or a removal whose result the server already has. */
  private skip(entry: Entry, theirs: Placed | null): Promise<void> {
    const isOurs = entry.wasSent;
    this.environment.sent(entry, undefined, isOurs);
    const conflict = isOurs && entry.isUnsure ? conflictOf('unknown', true, null) : undefined;
    return this.end([{ entry, conflict, written: isOurs ? stampOf(theirs) : undefined, isGuess: true }]);
  }

  /** The token makes this the same operation as before, so it needs no decision. */
  private async resume(entries: readonly Entry[], resumable: Resumable): Promise<void> {
    // An add that no replica had stored takes effect only now.
    const isLate = (entry: Entry): boolean =>
      (entry.upsert || entry.type === 'add') && entry.doubt !== NONE && !this.checks.theirs(entry);
    await this.send(
      entries.map((entry) => ({ ...entry, isUnsure: entry.isUnsure || isLate(entry) })),
      resumable,
      false,
      { theirs: null },
    );
    // The response describes the first attempt, not the current list.
    this.checks.invalidate();
  }

  private async send(
    group: readonly Entry[],
    request: Resumable,
    isPrompt: boolean,
    { theirs, condition }: Checked,
    isRefresh = false,
    isUnordered = false,
  ): Promise<void> {
    const { parts, ages, state, step, sent } = this.environment;
    const list = this.checks.listOf(group[0]!.list);
    const byId = new Map(group.map((entry) => [entry.id, entry]));
    const update = (fields: (entry: Entry) => Partial<Entry>): Promise<void> =>
      step((before) => withEach(before, ({ id }) => byId.has(id) && fields(byId.get(id)!), group[group.length - 1]!.id));
    await update(({ isUnsure, position }) => ({ isUnsure, position, wasSent: true }));
    // In the meantime, a change may have been replaced, or undone because it could not be saved.
    const front = state().changes.slice(0, isUnordered ? REMOVALS_AT_ONCE : group.length);
    if (!group.every(({ id }) => front.some((each) => each.id === id))) return;

    // The queue keeps one token. A removal without a token is checked again, and its condition makes the repetition safe.
    const onToken = (retryToken: string): void => {
      if (!isUnordered) step((before) => ({ ...before, resumable: { ...request, retryToken } })).catch(() => {});
    };
    const dated = !isPrompt && this.sendsAges && list.isLimited !== undefined && group.find(isDating);
    const isBare = !this.sendsAges;
    if (isBare) ages.unansweredCount = 0;
    const madeMs = dated ? ages.timeOf(dated) : undefined;
    const startMs = this.nowMs();
    let response: BatchResponse | Listed;
    try {
      response = await parts.ask(
        { ...this.requestOf(group, request), madeMs, headers: condition },
        { ...this.options, onToken, isUnordered },
        request.retryToken || null,
      );
    } catch (thrown) {
      const error = thrown as ClientError;
      this.conditionalList = false;
      if ((dated || condition) && !isUnordered)
        ages.unansweredCount = error.status || /timed out/.test(error.message) ? 0 : ages.unansweredCount + 1;
      if (error.applied === 'no') await update(({ wasSent }) => ({ wasSent }));
      // One invalid value or erased change rejects a whole batch, so send its changes one by one.
      const isInvalid = group.length > 1 && /^(REQUEST_INVALID|REQUEST_CONFLICT|STORE_VALUE_TOO_LARGE)$/.test(error.code);
      if (isInvalid) this.hasBatches = false;
      else if (error.status === 412 && condition) this.failedOn.set(group[0]!.id, theirs);
      else if (error.status === 409 && error.details['erasedAt']) await this.end([erased(group[0]!)]);
      else if (error.code === 'NEIGHBOUR_NOT_FOUND' && group[0]!.type !== 'move') await update(() => ({ position: undefined }));
      else if (error.code !== 'RETRY_TOKEN_INVALID') return this.reject(group, error);
      // Another device has removed this item since the first attempt.
      else if (error.details['item']) await update(() => ({ doubt: LIKELY }));
      this.checks.invalidate();
      return step((before) => ({ ...before, resumable: null }));
    }

    if (dated || condition) ages.unansweredCount = 0;
    this.conditionalList = !!condition && group[0]!.list;
    // This success points to a proxy, so the next write tries the headers only once.
    if (isBare) ages.unansweredCount = UNANSWERED_MAX - 1;
    if (group.some(isDating)) ages.sent(group[0]!, dated ? madeMs! : startMs, this.nowMs() - startMs);
    const endings = group.map((entry): Ending => {
      const result: BatchResult = request.isBatch
        ? (response as BatchResponse).results.find((each) => idOf(each) === idOf(entry))!
        : { entry: response as Listed };
      const checked = request.isBatch ? this.checks.theirs(entry) : theirs;
      const [ending, item] = endingOf(entry, result, { isPrompt, isRefresh, device: request.device, checked });
      if (item === undefined) return ending;
      list.wrote(entry, entry.fields && checked ? { ...item, position: checked.position } : item);
      // If the position was not known, a removal or a placement can still undo another device's move.
      const mayUndoMove = theirs && !theirs.position && !isItemwise(entry) && (entry.type === 'remove' || entry.position);
      const isProtected = !!condition && !mayUndoMove;
      sent(entry, request.retryToken ? undefined : item, !isProtected && !this.isPrompt(entry));
      return ending;
    });
    return this.end(endings);
  }

  private requestOf(group: readonly Entry[], { isBatch, device }: Resumable): Asked {
    const { list, type, position, value, fields, upsert } = group[0]!;
    const { addBody, batchBody, setQuery } = shapeOf(list);
    const listPath = this.environment.parts.listOf(list).path;
    if (isBatch) {
      const add = group.filter((each) => each.type === 'add').map((each) => ({ itemId: idOf(each), value: each.value }));
      return batchOf(listPath, batchBody(add, group.filter((each) => each.type === 'remove').map(idOf), device));
    }
    const path = `${listPath}/${idOf(group[0]!)}`;
    if (type === 'remove') return { method: 'DELETE', path };
    if (type === 'move' || fields) return { method: 'PATCH', path, body: { position, fields, upsert } };
    return { method: 'PUT', path, query: type === 'set' ? setQuery : undefined, body: addBody(position, value, device) };
  }

  private async reject(group: readonly Entry[], error: ClientError): Promise<void> {
    // Only a check can tell a wrong token from a forbidden list.
    if (mayBeWrongToken(error, this.environment.person) || (!isRejection(error) && !isListRejected(group[0]!.list, error)))
      throw error;
    await this.end(group.map((entry) => rejected(entry, error)));
  }

  private end(endings: readonly Ending[]): Promise<void> {
    return this.environment.step((before) => withEndings(before, endings));
  }
}
