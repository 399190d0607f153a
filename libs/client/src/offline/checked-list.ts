/**
 * The server's state of one list, against which a run checks its delayed changes. The first check needs the whole list. It takes the list
 * that the device follows if a quorum read confirms its version, and otherwise downloads it. Later checks read single items at quorum, with
 * their positions: those that are sent next, and those that this run or, according to the stream, another device has changed.
 *
 * The stream only tells which items to read, because it comes from one replica. Even if it shows this run's last write, it may lack an
 * earlier move by another device. If reads have no positions, a new stream supplies them. It starts from a state that is at least as
 * recent as those reads, and resumes from the previous download if it can. That is the case with 0.4.0 and with a custom
 * service. The list is then downloaded again only if that stream cannot resume, or has nothing to report.
 *
 * In a list with limits, all queued items are first read once. A change that the user makes during the run can cause one more download,
 * if the stream is not current when the change is checked: only the whole list shows an item that was added and removed again.
 */
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import { FollowedList, idOf } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import { openEventStream, streamRequest } from '../event-stream.js';
import { shapeOf } from '../list-shape.js';
import { IDS_MAX, withQuery } from '../reads.js';
import { neighbourOf } from './change.js';
import { type Entry, type ListState, listStampOf, type Placed, VERSION_MARK } from './conflict-rule.js';
import { EntryList } from './entry-list.js';
import type { KnownLists } from './known-lists.js';

/** How long a check is valid. */
const CHECK_MS = 2_000;
/** A check without a download covers about this many changes. */
const CHANGES_PER_CHECK = 100;
/** If more items than this have changed since the last check, the next one takes the followed list again, if that is current. */
const CHANGED_MAX = 500;
/** How long a download may be silent. */
const STREAM_MS = 3_000;
/** The followed list may take this much longer to arrive for each of its items. */
const ITEM_MS = 2;
/** How long a live stream may take to show what a quorum has. */
const LAG_MS = 500;
const LOOK_AGAIN_MS = 10;

/** Whether a move by another device can affect the decision about a change. */
const dependsOnPositions = ({ type, base, position }: Entry): boolean =>
  !!position || (type !== 'add' && !!base && !!base.position);

/** A page with `erasure=latest`. The gateways of 0.4.0 report no version and no positions. */
interface QuorumPage extends ListState {
  readonly total: number | null;
  readonly positions?: readonly string[];
}

export class CheckedList {
  /** The last check, with the changes sent since. Only the entries of the changes that it `covers` are current. */
  entries = new EntryList();
  erasedAt: ListState['erasedAt'];
  isLimited: ListState['isLimited'];
  /** Whether `entries` are in the order of their positions. */
  private hasOrder = false;
  private checkedMs = -Infinity;
  /** Null if the last check downloaded the list. */
  private covered: Set<string> | null = null;
  /** The items that have changed since the last check. */
  private readonly changed = new Set<string>();
  /** The stream's list, if the stream has sent all of it since the last check. */
  private resent: FollowedList | null = null;
  /** Null until the first check. */
  private stopListening: Cancel | null = null;
  private canStream = true;
  /** The list of the last download, without the changes sent since. */
  private downloaded: EntryList | null = null;

  /** @param follow returns the device's copy, and starts to follow the list if necessary */
  constructor(
    private readonly parts: ClientParts,
    private readonly name: string,
    private readonly follow: () => KnownLists,
    private readonly options: AskOptions,
  ) {}

  covers({ id }: Entry): boolean {
    return this.nowMs() - this.checkedMs <= CHECK_MS && (!this.covered || this.covered.has(id));
  }

  /** Whether `entries` are in the list's order. Pages have that order too, although they have no positions. */
  knowsOrder(): boolean {
    return this.hasOrder || !this.covered;
  }

  /** Makes the last check valid from now on, or no longer valid. */
  setValid(isValid: boolean): void {
    this.checkedMs = isValid ? this.nowMs() : -Infinity;
  }

  close(): void {
    if (this.stopListening) this.stopListening();
  }

  /**
   * For an itemwise list, reads only the first page, which can rule out an erasure. Rejects with a ClientError.
   * @param queued the list's changes, in order
   * @param unassessed those that this run has not yet compared with the list
   */
  async check(queued: readonly Entry[], unassessed: readonly Entry[]): Promise<void> {
    const { isItemwise, batchMax } = shapeOf(this.name);
    if (isItemwise) return void (this.entries = new EntryList((await this.read({ limit: 1 })).items));

    const { changed, resent } = this;
    if (resent && this.hasOrder) {
      for (const [id, { position }] of resent.placed) if (Object(this.entries.get(id)).position !== position) changed.add(id);
      for (const id of this.entries.items.map(idOf)) if (!resent.has(id)) changed.add(id);
    }
    this.resent = null;
    this.entries.version = null;
    // A resumed stream reports nothing if the list is unchanged, which cannot be told from a stream that is late.
    if (!changed.size) this.downloaded = null;
    const isFirst = !this.stopListening;
    const needsWhole = isFirst || unassessed.some(({ listBase }) => listBase && listBase.version);
    if (needsWhole || changed.size > CHANGED_MAX) {
      // A stream may start from one stale replica, but never from a state older than its session.
      const followed = await this.followedAt(await this.read({ limit: 1 }), unassessed);
      if (followed || needsWhole) {
        changed.clear();
        this.resent = null;
        if (followed) [this.entries, this.hasOrder] = [followed, true];
        else if (await this.download(isFirst)) return;
        else this.hasOrder = false;
      }
    }

    const next = queued.slice(0, Math.ceil(CHANGES_PER_CHECK / batchMax) * batchMax);
    // In a list with limits, an item that is present now may later count as evicted, so the stream's word is not enough.
    const own = needsWhole && this.hasOrder && !this.isLimited ? next : [...next, ...unassessed];
    // The items that are sent first are read last, so that the other reads do not age them.
    const ids = [...new Set([...own.map(idOf), ...next.map(neighbourOf).filter(Boolean), ...changed] as string[])].reverse();
    changed.clear();
    const found: Placed[] = [];
    for (let at = 0; at < ids.length; at += IDS_MAX) {
      const { items, positions = [] } = await this.read({ ids: ids.slice(at, at + IDS_MAX).join() });
      found.push(...items.map((item, index) => ({ ...item, position: positions[index] })));
    }
    if (found.some(({ position }) => !position)) {
      if (next.some(dependsOnPositions) && (await this.download())) return;
      this.hasOrder = false;
    }
    this.covered = new Set(next.map(({ id }) => id));
    const { entries } = this;
    // The entries that this run has written have no positions, so they must go before any is placed.
    for (const id of ids) entries.set(id, null);
    for (const item of found)
      if (this.hasOrder) entries.place(item);
      else entries.set(idOf(item), item);
  }

  /** Records an acknowledged change. @param item the item's entry after it */
  wrote(change: Entry, item: Placed | null): void {
    const { entries } = this;
    const id = idOf(change);
    this.changed.add(id);
    entries.apply({ ...change, entry: item || undefined });
    if (entries.get(id)) entries.set(id, item);
  }

  private nowMs(): number {
    return this.parts.ports.clock.monotonicMs();
  }

  private async read(query: { limit: number } | { ids: string }): Promise<QuorumPage> {
    const path = withQuery(this.parts.listOf(this.name).path, { ...query, erasure: 'latest' });
    const page = await this.parts.ask<QuorumPage>({ method: 'GET', path }, { ...this.options, consistency: 'quorum' });
    [this.erasedAt, this.isLimited] = [page.erasedAt, page.isLimited];
    return page;
  }

  /** Waits for the followed list to reach the page's version, and returns a copy of it. Returns null if it does not. */
  private async followedAt({ version, total }: QuorumPage, unassessed: readonly Entry[]): Promise<EntryList | null> {
    const { board, ports, listOf } = this.parts;
    const { methods, path } = listOf(this.name);
    const known = this.follow();
    const isFirst = !this.stopListening;
    this.stopListening =
      this.stopListening ||
      methods.follow(() => {}, {
        signal: this.options.signal!,
        onStep: (list, { changes }) => {
          if (changes) for (const change of changes) this.changed.add(idOf(change));
          else this.resent = list;
        },
      });
    const wanted = VERSION_MARK + version!;
    const latestMs = this.nowMs() + STREAM_MS + ITEM_MS * (total || 0);
    for (let untilMs = this.nowMs() + LAG_MS; version && !this.options.signal!.aborted;) {
      const state = board.followed.get(path);
      const list = state === 'live' && known.streamed;
      if (state === 'connecting') untilMs = Math.min(latestMs, this.nowMs() + LAG_MS);
      else if (state !== 'live') break;
      const isLate = this.nowMs() >= untilMs;
      if (list && (list.version === wanted || (isLate && isFirst && this.mayIgnoreVersion(list, unassessed))))
        return list.copy(wanted);
      if (isLate) break;
      await new Promise<void>((resolve) => ports.clock.after(LOOK_AGAIN_MS, resolve));
    }
    return null;
  }

  /**
   * A stream does not report the version after the eviction of an item that it has already hidden. Its list is good enough unless it looks
   * unchanged, because only a current list can tell that another device's changes have cancelled out.
   */
  private mayIgnoreVersion(list: EntryList, unassessed: readonly Entry[]): boolean {
    const { hash } = listStampOf(list);
    return !!this.isLimited && unassessed.every(({ listBase }) => !listBase || listBase.hash !== hash);
  }

  /**
   * @param isRequired whether to read the pages, which have no version and no positions, if the stream is not available
   * @returns whether `entries` has been replaced
   */
  private async download(isRequired?: boolean): Promise<boolean> {
    const resumed = this.downloaded && (await this.firstStep(this.downloaded));
    const streamed = (this.downloaded = resumed || (await this.firstStep(null)));
    if (!streamed && !isRequired) return false;
    const { methods } = this.parts.listOf(this.name);
    this.entries = streamed
      ? streamed.copy(streamed.version)
      : new EntryList(await methods.all({ ...this.options, consistency: 'quorum' }));
    [this.hasOrder, this.covered] = [!!streamed, null];
    return true;
  }

  /**
   * Resolves with the first state of a new stream, or with null if the stream is not available.
   * @param before the state to resume from, which must not be used again
   */
  private firstStep(before: EntryList | null): Promise<EntryList | null> {
    const { ports, board, session, running, listOf } = this.parts;
    return new Promise((resolve) => {
      if (!this.canStream || this.options.signal!.aborted) return resolve(null);
      const list = before ? before.source! : new FollowedList();
      let cancelTimer: Cancel = () => {};
      const end = (): void => {
        running.delete(end);
        cancelTimer();
        close();
        resolve(null);
      };
      /** A stream that stays silent is probably buffered, and would load the list once more for every check. */
      const giveUp = (): void => {
        this.canStream = false;
        end();
      };
      const expectText = (): void => {
        cancelTimer();
        cancelTimer = ports.clock.after(STREAM_MS, before ? end : giveUp);
      };
      const close = openEventStream(
        ports,
        board.order()[0]!,
        streamRequest(`${listOf(this.name).path}/events`, session.token, list.lastEventId),
        {
          opened() {},
          received: expectText,
          events(events) {
            if (!list.take(events)) return;
            resolve(EntryList.afterStep(before, list, list.update()));
            end();
          },
          ended: (why) => (why === 'unreadable' ? giveUp() : end()),
        },
      );
      expectText();
      running.add(end);
    });
  }
}
