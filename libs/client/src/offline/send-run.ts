/**
 * Sends the queue in order, until it is empty or a request fails. A change that is sent without delay is an ordinary write. A
 * delayed change is first checked against the server's state (conflict-rule.ts).
 */
import type { FavoriteResult } from '../api-types.js';
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import type { ClientError } from '../client-error.js';
import type { Asked } from '../flight.js';
import { BATCH_MAX, batchOf } from '../list-writes.js';
import type { AbortSignalLike } from '../platform.js';
import {
  decide,
  type Decision,
  type Doubt,
  doubtOf,
  type Entry,
  type Item,
  LIKELY,
  type ListState,
  listStampOf,
  mayBeEmptied,
  NONE,
  type Placed,
  POSSIBLE,
  stampOf,
} from './conflict-rule.js';
import type { Conflict, OfflineOptions } from './interfaces.js';
import type { Mark, MarkList } from './known-lists.js';
import { fieldOf, shows, withChanges } from './overlay.js';
import { type Ending, withEach, withEndings } from './queue-edits.js';
import type { QueueState, Resumable } from './queue-state.js';
import type { Edit } from './queue-store.js';
import { readListState } from './read-list-state.js';

/** A change that has waited this long behind others is delayed, even if no request has failed. */
const PROMPT_MS = 1_000;
/** How long a read of the list serves as the check for delayed changes. */
const CHECK_MS = 2_000;

export interface RunEnvironment extends Pick<OfflineOptions, 'whenUnsure'> {
  readonly parts: ClientParts;
  readonly signal: AbortSignalLike;
  /** When this window queued each change, on the monotonic clock. Changes that a failure has delayed are omitted. */
  readonly madeMs: ReadonlyMap<string, number>;
  readonly state: () => QueueState;
  /** Saves an edit. Rejects if this window may no longer send. */
  readonly step: (edit: Edit) => Promise<void>;
  readonly sawMark: (list: MarkList, film: string, mark: Mark | null) => void;
  /** @param item the film's entry after the change; undefined if the change should not be shown */
  readonly sent: (entry: Entry, item: Item | null | undefined, mayHaveRaced: boolean) => void;
}

const isPlain = ({ list, position }: Entry): boolean => list === 'favorites' && !position;

/** Whether the error is a rejection of the change itself. After any other error, it stays in the queue. */
const isRejection = ({ advice, code }: ClientError): boolean => /^(correct|reload)$/.test(advice) && code !== 'NOT_A_GATEWAY';

export class SendRun {
  /** The last check of the list, with the changes sent since. */
  private list: ListState = { items: [], version: null };
  private checkedMs = -Infinity;
  /** Changes whose doubt has been assessed in this run, before its own writes hid the evidence. */
  private readonly assessed = new Set<string>();
  private hasBatches = true;
  /** Each gateway is tried once. A retry after a pause is a delayed change, and needs a check. */
  private readonly options: AskOptions;

  constructor(private readonly environment: RunEnvironment) {
    this.options = { triesMax: 1, signal: environment.signal };
  }

  /** Rejects with the error that interrupted the run. */
  async run(): Promise<void> {
    for (;;) {
      const { changes, resumable } = this.environment.state();
      const [first] = changes;
      if (!first) return;
      const isPrompt = !resumable && this.isPrompt(first);
      if (
        !isPrompt &&
        (!this.assessed.has(first.id) || (first.list === 'favorites' && this.nowMs() - this.checkedMs > CHECK_MS))
      ) {
        await this.checkList();
      } else if (resumable) await this.resume(changes.slice(0, resumable.ids.length), resumable);
      else await this.sendFront(first, changes, isPrompt);
    }
  }

  private nowMs(): number {
    return this.environment.parts.ports.clock.monotonicMs();
  }

  private isPrompt({ id }: Entry): boolean {
    return this.nowMs() - this.environment.madeMs.get(id)! < PROMPT_MS;
  }

  /** Reads the list, and records how likely hidden changes are for each queued change. */
  private async checkList(): Promise<void> {
    const { parts, state, step } = this.environment;
    const entries = state().changes.filter(({ id }) => !this.assessed.has(id));
    const list = await readListState(parts, this.options);
    const stamp = listStampOf(list);
    const emptied = new Set(entries.filter(({ listBase }) => mayBeEmptied(listBase, list)));
    let { erasedAt } = state();
    let erasure: Doubt = NONE;
    if (emptied.size > 0) {
      // Erasing a user leaves no trace in a list that was already empty.
      try {
        const exported = await parts.client.exportUser(this.options);
        if (exported.erasedAt && exported.erasedAt !== erasedAt) erasure = LIKELY;
        erasedAt = exported.erasedAt;
      } catch (error) {
        // Sending without this check could restore an erased user's data.
        if ((error as ClientError).advice === 'retry') throw error;
        // Gateways that cannot export a user cannot erase one either.
        if ((error as ClientError).status !== 404) erasure = POSSIBLE;
      }
    }
    const doubts = new Map(
      entries.map((entry) => [entry.id, Math.max(entry.doubt, doubtOf(entry, list, stamp), emptied.has(entry) ? erasure : NONE)]),
    );
    await step((before) => withEach({ ...before, erasedAt }, ({ id }) => doubts.has(id) && { doubt: doubts.get(id) as Doubt }));
    entries.forEach(({ id }) => this.assessed.add(id));
    this.list = list;
    this.checkedMs = this.nowMs();
  }

  private favoriteOf(film: string): Placed | null {
    return this.list.items.find(({ filmId }) => filmId === film) || null;
  }

  private decide(entry: Entry, theirs: Item | null): Decision {
    const { position } = entry;
    const hasNeighbour = !position || typeof position === 'string' || !!this.favoriteOf(Object.values(position)[0]!);
    const decided = decide(entry, theirs, entry.list === 'favorites' && hasNeighbour && shows(this.list.items, entry));
    const decision = decided === 'send' && entry.isUnsure ? 'unsure' : decided;
    return decision === 'unsure' && this.environment.whenUnsure === 'hold' ? 'unknown' : decision;
  }

  /** Sends the first change, together with the adds and removals that can share its batch. */
  private async sendFront(first: Entry, changes: readonly Entry[], isPrompt: boolean): Promise<void> {
    const { parts, sawMark } = this.environment;
    let theirs: Item | null = null;
    if (!isPrompt && first.list === 'favorites') theirs = this.favoriteOf(first.filmId);
    else if (!isPrompt && first.list !== 'favorites') {
      try {
        theirs = await parts.client[first.list].get(first.filmId, { ...this.options, consistency: 'quorum' });
      } catch (error) {
        return this.reject([first], error as ClientError);
      }
      sawMark(first.list, first.filmId, theirs);
    }
    const decision = isPrompt ? 'send' : this.decide(first, theirs);
    if (decision === 'done') return this.skip(first, theirs);
    if (decision === 'changed' || decision === 'unknown') {
      return this.end([{ entry: first, conflict: conflictOf(decision, false, theirs) }]);
    }

    const group = [{ ...first, isUnsure: decision === 'unsure' }];
    for (const entry of this.hasBatches && isPlain(first) ? changes.slice(1, BATCH_MAX) : []) {
      if (!isPlain(entry) || group.some(({ filmId }) => filmId === entry.filmId)) break;
      if (isPrompt ? !this.isPrompt(entry) : !this.assessed.has(entry.id)) break;
      const next = isPrompt ? 'send' : this.decide(entry, this.favoriteOf(entry.filmId));
      if (next !== 'send' && next !== 'unsure') break;
      group.push({ ...entry, isUnsure: next === 'unsure' });
    }
    // Only a batch reports what it found, which reveals a change that arrived after the check.
    const isBatch = this.hasBatches && isPlain(first) && (group.length > 1 || !isPrompt);
    await this.send(group, { ids: group.map(({ id }) => id), isBatch, device: parts.device, retryToken: '' }, isPrompt, theirs);
  }

  /** Ends a change whose result the server already has. */
  private skip(entry: Entry, theirs: Item | null): Promise<void> {
    const isOurs = entry.wasSent && !(entry.type === 'add' && this.isForeign(theirs, this.environment.parts.device));
    this.environment.sent(entry, undefined, isOurs);
    const conflict = isOurs && entry.isUnsure ? conflictOf('unknown', true, null) : undefined;
    return this.end([{ entry, conflict, written: isOurs ? stampOf(theirs) : undefined, isGuess: true }]);
  }

  private isForeign(item: Item | null, device: string | undefined): boolean {
    return !!item && 'addedFrom' in item && item.addedFrom.device !== (device || null);
  }

  /** The token makes this the same operation as before, so it needs no decision. */
  private async resume(entries: readonly Entry[], resumable: Resumable): Promise<void> {
    // An add that no replica had stored takes effect only now.
    const isLate = ({ type, filmId, doubt }: Entry): boolean => type === 'add' && doubt !== NONE && !this.favoriteOf(filmId);
    await this.send(
      entries.map((entry) => ({ ...entry, isUnsure: entry.isUnsure || isLate(entry) })),
      resumable,
      false,
      null,
    );
    // The response describes the first attempt, not the current list.
    this.checkedMs = -Infinity;
  }

  /** @param theirs the checked entry of a single change */
  private async send(group: readonly Entry[], request: Resumable, isPrompt: boolean, theirs: Item | null): Promise<void> {
    const { parts, state, step, sent } = this.environment;
    const byId = new Map(group.map((entry) => [entry.id, entry]));
    const update = (fields: (entry: Entry) => Partial<Entry>): Promise<void> =>
      step((before) => withEach(before, ({ id }) => byId.has(id) && fields(byId.get(id)!)));
    await update(({ isUnsure }) => ({ isUnsure, wasSent: true }));
    // In the meantime, a change may have been replaced, or undone because it could not be saved.
    if (!group.every(({ id }, at) => Object(state().changes[at]).id === id)) return;

    const onToken = (retryToken: string): void =>
      void step((before) => ({ ...before, resumable: { ...request, retryToken } })).catch(() => {});
    let response: any;
    try {
      response = await parts.ask(this.requestOf(group, request), { ...this.options, onToken }, request.retryToken || null);
    } catch (thrown) {
      const error = thrown as ClientError;
      if (error.applied === 'no') await update(({ wasSent }) => ({ wasSent }));
      if (error.status === 405 && request.isBatch) this.hasBatches = false;
      else if (error.code === 'NEIGHBOUR_NOT_FOUND' && group[0]!.type === 'add') await update(() => ({ position: undefined }));
      else if (error.code !== 'RETRY_TOKEN_INVALID') return this.reject(group, error);
      this.checkedMs = -Infinity;
      return step((before) => ({ ...before, resumable: null }));
    }

    const endings = group.map((entry): Ending => {
      const { type, filmId, base } = entry;
      const {
        result,
        favorite: found,
        error,
      }: Partial<FavoriteResult> = request.isBatch
        ? (response.results as FavoriteResult[]).find((each) => each.filmId === filmId)!
        : { favorite: response };
      const favorite = found || null;
      if (error) return { entry, conflict: { ...conflictOf('rejected', false, null), code: error.code as ClientError['code'] } };
      const item = type === 'remove' ? null : favorite;
      const isKnown = !!favorite && !!base && favorite.addedAt === base.written;
      const isTheirs =
        !isKnown && (type === 'move' || result === 'present' || (type === 'add' && this.isForeign(item, request.device)));
      const checked = request.isBatch ? this.favoriteOf(filmId) : theirs;
      if (entry.list === 'favorites') {
        const items = withChanges(this.list.items, [{ ...entry, favorite: item || undefined }], undefined);
        this.list = { items: items.map((each) => (each.filmId === filmId ? item! : each)), version: null };
      }
      sent(entry, request.retryToken ? undefined : item, !this.isPrompt(entry));
      const conflict =
        result === 'removed' && !isPrompt && !isKnown
          ? conflictOf('changed', true, favorite)
          : entry.isUnsure && result !== 'present'
            ? conflictOf('unknown', true, checked)
            : undefined;
      return { entry, conflict, written: isTheirs ? base : stampOf(item) };
    });
    return this.end(endings);
  }

  private requestOf(group: readonly Entry[], { isBatch, device }: Resumable): Asked {
    const { listPath } = this.environment.parts;
    const filmsTo = (type: Entry['type']): string[] => group.filter((each) => each.type === type).map(({ filmId }) => filmId);
    if (isBatch) return batchOf(listPath, { add: filmsTo('add'), remove: filmsTo('remove'), device });
    const { list, type, filmId, position, value } = group[0]!;
    const path = `${listPath.replace(/\w+$/, list)}/${filmId}`;
    if (type === 'remove') return { method: 'DELETE', path };
    if (type === 'move') return { method: 'PATCH', path, body: { position } };
    return { method: 'PUT', path, body: type === 'add' ? { position, device } : { [fieldOf(list)]: value } };
  }

  private async reject(group: readonly Entry[], error: ClientError): Promise<void> {
    if (!isRejection(error)) throw error;
    await this.end(group.map((entry) => ({ entry, conflict: { ...conflictOf('rejected', false, null), code: error.code } })));
  }

  private end(endings: readonly Ending[]): Promise<void> {
    return this.environment.step((before) => withEndings(before, endings));
  }
}

function conflictOf(reason: Conflict['reason'], isApplied: boolean, item: Item | null): Omit<Conflict, 'change'> {
  const { position: _position, ...theirs } = Object(item) as Placed;
  return { reason, isApplied, theirs: item && theirs };
}
