/**
 * The server's state of one list, against which a run checks its delayed changes. The first check downloads the list. Later checks
 * read only the items that are sent next, at quorum, which shows every write by another device except a move.
 *
 * Positions come only from a stream, and a stream can lag or break unnoticed. It is therefore trusted only once it has shown a write
 * that this run has just made. If a change depends on a position and there is no such proof, a new stream resumes from before the run's
 * last write. The gateway must then send that write, together with everything else that has changed.
 *
 * Resuming a stream for every check was rejected, because it sends the whole list if the list has limits.
 */
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import { FollowedList, idOf } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import { openEventStream } from '../event-stream.js';
import { shapeOf } from '../list-shape.js';
import { neighbourOf } from './change.js';
import { type Entry, isSameWrite, type ListState, type Placed } from './conflict-rule.js';
import { EntryList } from './entry-list.js';
import type { KnownLists } from './known-lists.js';

/** How long a check is valid. */
const CHECK_MS = 2_000;
/** A later check covers about this many changes. */
const CHANGES_PER_CHECK = 100;
/** How long a download may be silent. */
const STREAM_MS = 3_000;
/** How old a write may be to prove that a stream is current, and how long the stream may then take to show it. */
const PROOF_MS = 1_500;
const LOOK_AGAIN_MS = 10;

/** Whether a move by another device can affect the decision about a change. */
const dependsOnPositions = ({ type, base, position }: Entry): boolean =>
  !!position || (type !== 'add' && !!base && !!base.position);

/** A write of this run that changed what a stream shows. */
interface Proof {
  readonly id: string;
  readonly atMs: number;
  readonly isShownBy: (streamed: Placed | null) => boolean;
}

type ResumePoint = Pick<FollowedList, 'lastEventId' | 'placed'>;

export class CheckedList {
  /** The last check, with the changes sent since. Only the entries of the changes that it `covers` are current. */
  entries = new EntryList();
  erasedAt: ListState['erasedAt'];
  isLimited: ListState['isLimited'];
  /** Whether the order of `entries` is current too. */
  hasOrder = false;
  private isDownloaded = false;
  private checkedMs = -Infinity;
  /** Null if the last check read the whole list. */
  private covered: Set<string> | null = null;
  /** A stream could show any of the run's writes of these items, so no further one is a proof. */
  private readonly written = new Set<string>();
  /** What the streams showed at the last check. One that had stalled before may look like the result of a write. */
  private shownAtCheck: EntryList[] = [];
  /** The first state of the last stream, and that of the last one that a write has outdated. */
  private opened: ResumePoint | null = null;
  private outdated: ResumePoint | null = null;
  private proof: Proof | null = null;
  /** The list of this run's own stream, while that is open. */
  private own: EntryList | null = null;
  private closeOwn: Cancel = () => {};
  private canStream = true;
  private hasLagged = false;

  constructor(
    private readonly parts: ClientParts,
    private readonly name: string,
    private readonly known: KnownLists,
    private readonly options: AskOptions,
  ) {}

  covers({ id }: Entry): boolean {
    return this.nowMs() - this.checkedMs <= CHECK_MS && (!this.covered || this.covered.has(id));
  }

  /** Makes the last check valid from now on, or no longer valid. */
  setValid(isValid: boolean): void {
    this.checkedMs = isValid ? this.nowMs() : -Infinity;
  }

  close(): void {
    this.closeOwn();
  }

  /**
   * For an itemwise list, reads only the first page, which can rule out an erasure. Rejects with a ClientError.
   * @param queued the list's changes, in order
   * @param unassessed those that this run has not yet compared with the list
   */
  async check(queued: readonly Entry[], unassessed: readonly Entry[]): Promise<void> {
    const { methods, path } = this.parts.listOf(this.name);
    const { isItemwise, batchMax } = shapeOf(this.name);
    const atQuorum = { ...this.options, consistency: 'quorum' } as const;
    const proof = this.proof && this.nowMs() - this.proof.atMs <= PROOF_MS ? this.proof : null;
    this.proof = null;
    // A stream may start from one stale replica, but never from a state older than its session.
    const page = await this.parts.ask<ListState>({ method: 'GET', path: `${path}?limit=1&erasure=latest` }, atQuorum);
    [this.erasedAt, this.isLimited] = [page.erasedAt, page.isLimited];
    if (isItemwise) return void (this.entries = new EntryList(page.items));

    const next = queued.slice(0, Math.ceil(CHANGES_PER_CHECK / batchMax) * batchMax);
    const needsPositions = next.some(dependsOnPositions);
    const needsVersion = !this.isDownloaded || unassessed.some(({ listBase }) => listBase && listBase.version);
    const ids = [...new Set([...[...next, ...unassessed].map(idOf), ...next.map(neighbourOf).filter(Boolean)] as string[])];
    const readItems = async (): Promise<EntryList> => new EntryList(await methods.getMany(ids, atQuorum));
    let ordered = needsPositions && !needsVersion && proof ? await this.streamThatShows(proof) : null;
    this.covered = new Set(next.map(({ id }) => id));
    if (ordered) {
      const found = await readItems();
      ordered = ids.every((id) => isSameWrite(ordered!.get(id), found.get(id))) ? ordered.copy() : null;
    }
    if (!ordered && (needsVersion || needsPositions)) {
      ordered = (this.outdated && (await this.download(this.outdated))) || (await this.download());
      if (!ordered && !this.isDownloaded) ordered = new EntryList(await methods.all(atQuorum));
      if (ordered) this.covered = null;
    }
    this.isDownloaded = true;
    this.hasOrder = !!ordered;
    this.shownAtCheck = this.streams().map((list) => list.copy());
    if (ordered) return void (this.entries = ordered);

    const found = await readItems();
    this.entries.version = null;
    for (const id of ids) this.entries.set(id, found.get(id));
  }

  /** Records an acknowledged change. @param item the item's entry after it */
  wrote(change: Entry, item: Placed | null): void {
    const { entries, written } = this;
    const id = idOf(change);
    const before = entries.get(id);
    const leftPosition = change.type === 'move' && before && before.position;
    const isShownBy: Proof['isShownBy'] = (now) => isSameWrite(now, item) && !(now && now.position === leftPosition);
    if (change.type === 'move' || !isShownBy(before)) this.outdated = this.opened;
    if (!written.has(id) && ![entries, ...this.shownAtCheck].some((list) => isShownBy(list.get(id))))
      this.proof = { id, atMs: this.nowMs(), isShownBy };
    else if (this.proof && this.proof.id === id) this.proof = null;
    written.add(id);
    entries.apply({ ...change, entry: item || undefined });
    if (entries.get(id)) entries.set(id, item);
    entries.version = null;
  }

  private nowMs(): number {
    return this.parts.ports.clock.monotonicMs();
  }

  private isFollowed(): boolean {
    const { board, listOf } = this.parts;
    return board.followed.get(listOf(this.name).path) === 'live';
  }

  /** Returns the lists of this run's stream, and of the one that keeps the device's copy current. */
  private streams(): EntryList[] {
    return [this.own, this.isFollowed() && this.known.streamed].filter(Boolean) as EntryList[];
  }

  private async streamThatShows({ id, isShownBy }: Proof): Promise<EntryList | null> {
    for (const untilMs = this.nowMs() + PROOF_MS; ;) {
      const current = this.streams().find((list) => isShownBy(list.get(id)));
      if (current) return current;
      if (!this.own && !this.isFollowed()) return null;
      if (this.nowMs() >= untilMs || this.options.signal!.aborted) break;
      await new Promise<void>((resolve) => this.parts.ports.clock.after(LOOK_AGAIN_MS, resolve));
    }
    this.hasLagged = true;
    return null;
  }

  /** Resolves with the list and its version, or with null if the stream is not available. */
  private download(from?: ResumePoint): Promise<EntryList | null> {
    const { ports, board, session, running, listOf } = this.parts;
    this.closeOwn();
    return new Promise((resolve) => {
      if (!this.canStream || this.options.signal!.aborted) return resolve(null);
      const list = new FollowedList();
      if (from) list.placed = new Map(from.placed);
      const { token } = session;
      const lastId = from && from.lastEventId;
      const headers = {
        accept: 'text/event-stream',
        ...(token && { 'session-token': token }),
        ...(lastId && { 'last-event-id': lastId }),
      };
      let cancelTimer: Cancel = () => {};
      const end = (): void => {
        running.delete(end);
        stops.forEach((stop) => stop());
        [this.own, this.closeOwn] = [null, () => {}];
        resolve(null);
      };
      /** A stream that stays silent is probably buffered, and would load the list once more for every check. */
      const giveUp = (): void => {
        // A stream that resumes is also silent if the writes since then have cancelled out.
        if (!from) this.canStream = false;
        end();
      };
      const expectText = (): void => {
        cancelTimer();
        if (!this.own) cancelTimer = ports.clock.after(STREAM_MS, giveUp);
      };
      /** A browser has few connections, so a list keeps two streams only if the other one has lagged. */
      const endIfFollowed = (): void => void (this.own && !this.hasLagged && this.isFollowed() && end());
      const stops = [
        openEventStream(
          ports,
          board.order()[0]!,
          { method: 'GET', path: `${listOf(this.name).path}/events`, headers },
          {
            opened() {},
            received: expectText,
            events: (events) => {
              if (!list.take(events)) return;
              const isFirst = !this.own;
              this.own = EntryList.afterStep(this.own, list, list.update());
              cancelTimer();
              if (isFirst) {
                this.opened = { lastEventId: list.lastEventId, placed: new Map(list.placed) };
                resolve(new EntryList(this.own.items, this.own.version));
              }
              endIfFollowed();
            },
            ended: (why) => (why === 'unreadable' ? giveUp() : end()),
          },
        ),
        board.listen(endIfFollowed),
        () => cancelTimer(),
      ];
      expectText();
      running.add((this.closeOwn = end));
    });
  }
}
