/**
 * Sends the queue in order, until it is empty or a request fails. A change that is sent without delay is an ordinary write. A
 * delayed change is first checked against the server's state (conflict-rule.ts).
 */
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import type { ClientError } from '../client-error.js';
import { idOf, type Listed } from '../core/followed-list.js';
import type { Asked } from '../flight.js';
import { FILM_LISTS, shapeOf } from '../list-shape.js';
import { batchOf } from '../list-writes.js';
import { type BatchResponse, type BatchResult, entryIn } from '../outcome.js';
import type { AbortSignalLike } from '../platform.js';
import { isItemwise } from './change.js';
import type { ChangeAges } from './change-ages.js';
import {
  decide,
  type Decision,
  type Doubt,
  doubtOf,
  type Entry,
  isErased,
  LIKELY,
  type ListState,
  listStampOf,
  NONE,
  type Placed,
  stampAfterUpdate,
  stampOf,
} from './conflict-rule.js';
import type { OfflineOptions } from './interfaces.js';
import type { KnownLists } from './known-lists.js';
import { shows, withChanges } from './overlay.js';
import type { OfflinePorts } from './ports.js';
import { type Ending, withEach, withEndings } from './queue-edits.js';
import type { AnyConflict, QueueState, Resumable } from './queue-state.js';
import type { Edit } from './queue-store.js';
import { readListState } from './read-list-state.js';

/** A change that has waited this long behind others is delayed, even if no request has failed. */
const PROMPT_MS = 1_000;
/** How long a read of the list serves as the check for delayed changes. */
const CHECK_MS = 2_000;
/** A proxy's CORS rules may lack `Write-Age`, which looks like a network failure. After this many, one run sends no ages. */
const UNANSWERED_MAX = 2;

export interface RunEnvironment extends Pick<OfflineOptions, 'whenUnsure'> {
  readonly parts: ClientParts;
  readonly offline: Pick<OfflinePorts, 'lock' | 'now'>;
  readonly signal: AbortSignalLike;
  /** When this window queued each change, on the monotonic clock. Changes that a failure has delayed are omitted. */
  readonly madeMs: ReadonlyMap<string, number>;
  readonly ages: ChangeAges;
  /** The id of the person who makes the changes, if it is known. */
  readonly person: string | undefined;
  readonly state: () => QueueState;
  /** Saves an edit. Rejects if this window may no longer send. */
  readonly step: (edit: Edit) => Promise<void>;
  readonly knownOf: (list: string) => KnownLists;
  /** @param item the item's entry after the change; undefined if the change should not be shown */
  readonly sent: (entry: Entry, item: Placed | null | undefined, mayHaveRaced: boolean) => void;
}

/** Whether a batch can hold the change. For a value of a map, its result would not tell which value was replaced. */
const isPlain = ({ list, type, position }: Entry): boolean => !isItemwise({ list }) && !/set|update/.test(type) && !position;

/** Whether the error is a rejection of the change itself. After any other error, it stays in the queue. */
const isRejection = ({ advice, code }: ClientError): boolean =>
  /^(correct|reload)$/.test(advice) && !/^(NOT_A_GATEWAY|ACCESS_DENIED)$/.test(code);

/** Whether the gateways lack a declared list, or deny access to it. After a custom exception filter, any 404 is ITEM_NOT_FOUND. */
const isListRejected = (list: string, { code }: ClientError): boolean =>
  !FILM_LISTS.has(list) && /^(ROUTE_UNKNOWN|ITEM_NOT_FOUND|ACCESS_DENIED)$/.test(code);

const isDating = ({ type }: Entry): boolean => type !== 'move' && type !== 'remove';

const REJECTED = conflictOf('rejected', false, null);
const ERASED = { ...REJECTED, isErased: true } as const;
const DISCARDED = { ...REJECTED, isDiscarded: true } as const;

const rejected = (entry: Entry, { code }: { readonly code: string }): Ending => ({
  entry,
  conflict: { ...REJECTED, code: code as ClientError['code'] },
});

export class SendRun {
  /** The last check of each list, with the changes sent since. */
  private readonly lists = new Map<string, ListState>();
  /** When each list was checked. A list is omitted if that check is outdated. */
  private readonly checkedMs = new Map<string, number>();
  /** Changes whose doubt has been assessed in this run, before its own writes hid the evidence. */
  private readonly assessed = new Set<string>();
  private hasBatches = true;
  private readonly sendsAges: boolean;
  /** The time spent on checking resolved changes. If it delayed them, a slow network could hold them again each time. */
  private erasureChecksMs = 0;
  /** Each gateway is tried once. A retry after a pause is a delayed change, and needs a check. */
  private readonly options: AskOptions;

  constructor(private readonly environment: RunEnvironment) {
    const { ages, signal } = environment;
    this.options = { triesMax: 1, signal };
    this.sendsAges = ages.unansweredCount < UNANSWERED_MAX;
    if (!this.sendsAges) ages.unansweredCount = 0;
  }

  /** Rejects with the error that interrupted the run. */
  async run(): Promise<void> {
    for (;;) {
      const { changes, resumable } = this.environment.state();
      const [first] = changes;
      if (!first) return;
      const isPrompt = !resumable && this.isPrompt(first);
      if (isPrompt && this.mayBeErased(first)) {
        const startMs = this.nowMs();
        await this.checkLists(first);
        this.erasureChecksMs += this.nowMs() - startMs;
      } else if (
        !isPrompt &&
        (!this.assessed.has(first.id) || (!isItemwise(first) && !(this.nowMs() - this.checkedMs.get(first.list)! <= CHECK_MS)))
      ) {
        await this.checkLists(first);
      } else if (resumable) await this.resume(changes.slice(0, resumable.ids.length), resumable);
      else await this.sendFront(first, changes, isPrompt);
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
    return !!wasHeld && !this.assessed.has(id);
  }

  /**
   * Reads the lists of the queued changes, and drops the changes that an erasure covers. Records how likely hidden changes are for
   * each of the others.
   */
  private async checkLists(first: Entry): Promise<void> {
    const { parts, state, step } = this.environment;
    const entries = state().changes.filter(({ id }) => !this.assessed.has(id));
    const findings = new Map<string, Partial<Entry>>();
    const denials = new Map<string, ClientError>();
    const names = new Set([first, ...entries].map(({ list }) => list));
    for (const name of names) {
      const own = entries.filter((entry) => entry.list === name);
      let list: ListState;
      try {
        list = await readListState(parts, name, this.options);
      } catch (error) {
        // A list that the gateways lack, or that the user may no longer read, must not block the changes to other lists.
        if (!isListRejected(name, error as ClientError)) throw error;
        if (this.mayBeWrongToken(error as ClientError)) {
          denials.set(name, error as ClientError);
          continue;
        }
        // An erased group may have no members left.
        await this.dropErased(name, (error as ClientError).details['erasedAt'] as string | undefined);
        return this.rejectList(name, error as ClientError);
      }
      await this.dropErased(name, list.erasedAt);
      const stamp = listStampOf(list);
      const ids = new Set(list.items.map(idOf));
      for (const entry of own) {
        const doubt = Math.max(entry.doubt, doubtOf(entry, list, stamp)) as Doubt;
        findings.set(
          entry.id,
          list.isLimited && (!entry.base || ids.has(idOf(entry))) ? { doubt, isEvictable: true } : { doubt },
        );
      }
      this.lists.set(name, list);
    }
    for (const [name, error] of denials) {
      // Unless the token works for another list, the changes wait for a new token.
      if (denials.size === names.size) throw error;
      await this.rejectList(name, error);
    }
    await step((before) => withEach(before, ({ id }) => findings.get(id) || false));
    entries.forEach(({ id }) => this.assessed.add(id));
    names.forEach((name) => denials.has(name) || this.checkedMs.set(name, this.nowMs()));
  }

  private async dropErased(name: string, erasedAt: ListState['erasedAt']): Promise<void> {
    const { parts, offline, step } = this.environment;
    if (erasedAt) {
      await step((before) =>
        withEndings(
          before.erasedAt! > erasedAt ? before : { ...before, erasedAt },
          before.changes
            .filter((entry) => entry.list === name && isErased(entry, erasedAt, offline.now(), parts.times.lastMs))
            .map((entry) => ({ entry, conflict: ERASED })),
        ),
      );
    }
  }

  private itemsOf({ list }: Entry): readonly Placed[] {
    return Object(this.lists.get(list)).items || [];
  }

  /** Returns the checked entry of the change's item, or of another item in its list. */
  private checked(entry: Entry, id = idOf(entry)): Placed | null {
    return this.itemsOf(entry).find((item) => idOf(item) === id) || null;
  }

  private decide(entry: Entry, theirs: Placed | null): Decision {
    const { position } = entry;
    const hasNeighbour = !position || typeof position === 'string' || !!this.checked(entry, Object.values(position)[0]);
    const decided = decide(entry, theirs, hasNeighbour && shows(this.itemsOf(entry), entry));
    const decision = decided === 'send' && entry.isUnsure ? 'unsure' : decided;
    return decision === 'unsure' && this.environment.whenUnsure === 'hold' ? 'unknown' : decision;
  }

  /** Sends the first change, together with the adds and removals that can share its batch. */
  private async sendFront(first: Entry, changes: readonly Entry[], isPrompt: boolean): Promise<void> {
    const { parts, knownOf } = this.environment;
    let theirs: Placed | null = null;
    if (!isPrompt && !isItemwise(first)) theirs = this.checked(first);
    else if (!isPrompt) {
      try {
        theirs = await parts.listOf(first.list).methods.get(idOf(first), { ...this.options, consistency: 'quorum' });
      } catch (error) {
        return this.reject([first], error as ClientError);
      }
      knownOf(first.list).remember(idOf(first), theirs);
    }
    const decision = isPrompt ? 'send' : this.decide(first, theirs);
    if (decision === 'done') return this.skip(first, theirs);
    if (decision === 'changed' || decision === 'unknown') {
      return this.end([{ entry: first, conflict: conflictOf(decision, false, theirs) }]);
    }

    const isRefresh = decision === 'refresh';
    const isLimited = !isPrompt && this.lists.get(first.list)!.isLimited;
    // An item that is in place still needs its position if it has been evicted since the check.
    const position = isLimited && shows(this.itemsOf(first), first) ? first.position : undefined;
    const group = [
      isRefresh
        ? { ...first, position, isUnsure: first.isUnsure && first.wasSent }
        : { ...first, isUnsure: decision === 'unsure' },
    ];
    // A request has one age, and a batch removes before it adds. In a list with limits, either could change what is evicted.
    const mayCombine = this.hasBatches && isPlain(first) && !isRefresh && !isLimited;
    for (const entry of mayCombine ? changes.slice(1, shapeOf(first.list).batchMax) : []) {
      if (entry.list !== first.list || !isPlain(entry) || group.some((each) => idOf(each) === idOf(entry))) break;
      if (isPrompt ? !this.isPrompt(entry) || this.mayBeErased(entry) : !this.assessed.has(entry.id)) break;
      const next = isPrompt ? 'send' : this.decide(entry, this.checked(entry));
      if (next !== 'send' && next !== 'unsure') break;
      group.push({ ...entry, isUnsure: next === 'unsure' });
    }
    // Only a batch reports what it found, which reveals a change that arrived after the check.
    const isBatch = this.hasBatches && isPlain(first) && (group.length > 1 || !isPrompt);
    await this.send(
      group,
      { ids: group.map(({ id }) => id), isBatch, device: parts.device, retryToken: '' },
      isPrompt,
      theirs,
      isRefresh,
    );
  }

  /** Ends a move or a removal whose result the server already has. */
  private skip(entry: Entry, theirs: Placed | null): Promise<void> {
    const isOurs = entry.wasSent;
    this.environment.sent(entry, undefined, isOurs);
    const conflict = isOurs && entry.isUnsure ? conflictOf('unknown', true, null) : undefined;
    return this.end([{ entry, conflict, written: isOurs ? stampOf(theirs) : undefined, isGuess: true }]);
  }

  private isForeign(item: Placed | null, device: string | undefined): boolean {
    return !!item && 'addedFrom' in item && item.addedFrom!.device !== (device || null);
  }

  /** The token makes this the same operation as before, so it needs no decision. */
  private async resume(entries: readonly Entry[], resumable: Resumable): Promise<void> {
    // An add that no replica had stored takes effect only now.
    const isLate = (entry: Entry): boolean =>
      (entry.upsert || entry.type === 'add') && entry.doubt !== NONE && !this.checked(entry);
    await this.send(
      entries.map((entry) => ({ ...entry, isUnsure: entry.isUnsure || isLate(entry) })),
      resumable,
      false,
      null,
    );
    // The response describes the first attempt, not the current list.
    this.checkedMs.clear();
  }

  /** @param theirs the checked entry of a single change */
  private async send(
    group: readonly Entry[],
    request: Resumable,
    isPrompt: boolean,
    theirs: Placed | null,
    isRefresh = false,
  ): Promise<void> {
    const { parts, ages, state, step, sent } = this.environment;
    const byId = new Map(group.map((entry) => [entry.id, entry]));
    const update = (fields: (entry: Entry) => Partial<Entry>): Promise<void> =>
      step((before) => withEach(before, ({ id }) => byId.has(id) && fields(byId.get(id)!)));
    await update(({ isUnsure, position }) => ({ isUnsure, position, wasSent: true }));
    // In the meantime, a change may have been replaced, or undone because it could not be saved.
    if (!group.every(({ id }, at) => Object(state().changes[at]).id === id)) return;

    const onToken = (retryToken: string): void =>
      void step((before) => ({ ...before, resumable: { ...request, retryToken } })).catch(() => {});
    const dated = !isPrompt && this.sendsAges && this.lists.get(group[0]!.list)!.isLimited !== undefined && group.find(isDating);
    const madeMs = dated ? ages.timeOf(dated) : undefined;
    const startMs = this.nowMs();
    let response: BatchResponse | Listed;
    try {
      response = await parts.ask(
        { ...this.requestOf(group, request), madeMs },
        { ...this.options, onToken },
        request.retryToken || null,
      );
    } catch (thrown) {
      const error = thrown as ClientError;
      if (dated) ages.unansweredCount = error.status || /timed out/.test(error.message) ? 0 : ages.unansweredCount + 1;
      if (error.applied === 'no') await update(({ wasSent }) => ({ wasSent }));
      // One invalid value or erased change rejects a whole batch, so send its changes one by one.
      const isInvalid = group.length > 1 && /^(REQUEST_INVALID|REQUEST_CONFLICT|STORE_VALUE_TOO_LARGE)$/.test(error.code);
      if (isInvalid) this.hasBatches = false;
      else if (error.status === 409 && error.details['erasedAt']) await this.end([{ entry: group[0]!, conflict: ERASED }]);
      else if (error.code === 'NEIGHBOUR_NOT_FOUND' && group[0]!.type !== 'move') await update(() => ({ position: undefined }));
      else if (error.code !== 'RETRY_TOKEN_INVALID') return this.reject(group, error);
      // Another device has removed this item since the first attempt.
      else if (error.details['item']) await update(() => ({ doubt: LIKELY }));
      this.checkedMs.clear();
      return step((before) => ({ ...before, resumable: null }));
    }

    if (dated) ages.unansweredCount = 0;
    if (group.some(isDating)) ages.sent(group[0]!, dated ? madeMs! : startMs, this.nowMs() - startMs);
    const endings = group.map((entry): Ending => {
      const { type, base } = entry;
      const id = idOf(entry);
      const one: BatchResult = request.isBatch
        ? (response as BatchResponse).results.find((each) => idOf(each) === id)!
        : { entry: response as Listed };
      const { result, error } = one;
      const found = entryIn(one) || null;
      if (error) return rejected(entry, error);
      if (found && found.isDiscarded) return { entry, conflict: DISCARDED, written: null };
      const item = type === 'remove' ? null : found;
      const checked = request.isBatch ? this.checked(entry) : theirs;
      const isBase = (other: Placed | null): boolean => !!other && !!base && stampOf(other)!.written === base.written;
      // In a list with limits, the result of an add has a new date.
      const isKnown = isBase(found) || (type === 'add' && !!entry.itemId && (isPrompt ? !!base : isBase(checked)));
      const isForeign = type === 'add' && this.isForeign(item, request.device);
      // The item that a refresh finds may come from an earlier attempt whose response was lost.
      const mayBeOurs = isRefresh && entry.wasSent && !isKnown;
      const isTheirs = !isKnown && (isForeign || (!mayBeOurs && (type === 'move' || result === 'present' || isRefresh)));
      const items = withChanges(this.itemsOf(entry), [{ ...entry, entry: item || undefined }]);
      const placed = entry.fields && checked ? { ...item, position: checked.position } : item!;
      this.lists.set(entry.list, {
        ...this.lists.get(entry.list),
        items: items.map((each) => (idOf(each) === id ? placed : each)),
        version: null,
      });
      sent(entry, request.retryToken ? undefined : item, !this.isPrompt(entry));
      // An earlier attempt whose response was lost may have added the item.
      const hadNoEffect = result === 'present' && (isKnown || isForeign);
      const conflict =
        result === 'removed' && !isPrompt && !isKnown
          ? conflictOf('changed', true, found)
          : entry.isUnsure && !hadNoEffect
            ? conflictOf('unknown', true, checked)
            : undefined;
      // This device's own move is no sign that the item was added again.
      const seen = base && type === 'move' && entry.itemId ? { written: base.written } : base;
      // The user has not seen the other fields of an item that another device created.
      const isGuess = entry.fields ? !!entry.upsert && !base && !!checked : mayBeOurs;
      return {
        entry,
        conflict,
        isGuess,
        written: entry.fields ? stampAfterUpdate(entry, item!) : isTheirs ? seen : stampOf(item),
      };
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
    if (this.mayBeWrongToken(error) || (!isRejection(error) && !isListRejected(group[0]!.list, error))) throw error;
    await this.end(group.map((entry) => rejected(entry, error)));
  }

  /** Whether access may be denied only because the token has expired, or is another person's. */
  private mayBeWrongToken({ code, advice, details }: ClientError): boolean {
    const { person } = this.environment;
    const isOthers = !!person && (details['principal'] || person) !== person;
    return code === 'ACCESS_DENIED' && !details['erasedAt'] && (advice === 'sign-in' || isOthers);
  }

  private rejectList(name: string, error: ClientError): Promise<void> {
    const { changes } = this.environment.state();
    return this.end(changes.filter(({ list }) => list === name).map((entry) => rejected(entry, error)));
  }

  private end(endings: readonly Ending[]): Promise<void> {
    return this.environment.step((before) => withEndings(before, endings));
  }
}

function conflictOf(reason: AnyConflict['reason'], isApplied: boolean, item: Placed | null): Omit<AnyConflict, 'change'> {
  const { position: _position, ...theirs } = Object(item) as Placed;
  return { reason, isApplied, theirs: item && theirs };
}
