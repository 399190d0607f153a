/** Compares the queue with the server's lists during one run, and ends the changes whose list is erased or forbidden. */
import type { AskOptions } from '../call-options.js';
import type { ClientError } from '../client-error.js';
import { idOf } from '../core/followed-list.js';
import { isItemwise, isSameItem, neighbourOf } from './change.js';
import { CheckedList } from './checked-list.js';
import {
  decide,
  type Decision,
  type Doubt,
  doubtOf,
  type Entry,
  isErased,
  type ListState,
  listStampOf,
  type Placed,
} from './conflict-rule.js';
import { erased, isListRejected, mayBeWrongToken, rejected } from './endings.js';
import { withEach, withEndings } from './queue-edits.js';
import type { RunEnvironment } from './run-environment.js';

export class RunChecks {
  /** Changes whose doubt has been assessed in this run, before its own writes hid the evidence. */
  readonly assessed = new Set<string>();
  private readonly lists = new Map<string, CheckedList>();

  constructor(
    private readonly environment: RunEnvironment,
    private readonly options: AskOptions,
  ) {}

  listOf(name: string): CheckedList {
    const { parts, copyOf } = this.environment;
    if (!this.lists.has(name)) this.lists.set(name, new CheckedList(parts, name, () => copyOf(name).known, this.options));
    return this.lists.get(name)!;
  }

  /** Whether a delayed change can be decided without another check. */
  covers(entry: Entry): boolean {
    return this.assessed.has(entry.id) && (isItemwise(entry) || this.listOf(entry.list).covers(entry));
  }

  /** Returns the checked entry of the change's item. */
  theirs(entry: Entry): Placed | null {
    return this.listOf(entry.list).entries.get(idOf(entry));
  }

  decide(entry: Entry, theirs = this.theirs(entry)): Decision {
    const list = this.listOf(entry.list);
    const { entries } = list;
    const neighbour = neighbourOf(entry);
    const knowsPlace = !entry.position || (list.knowsOrder() && (!neighbour || !!entries.get(neighbour)));
    const decided = decide(entry, theirs, knowsPlace && entries.shows(entry));
    const decision = decided === 'send' && entry.isUnsure ? 'unsure' : decided;
    return decision === 'unsure' && this.environment.whenUnsure === 'hold' ? 'unknown' : decision;
  }

  invalidate(): void {
    this.lists.forEach((list) => list.setValid(false));
  }

  close(): void {
    this.lists.forEach((list) => list.close());
  }

  /**
   * Reads the lists of the queued changes, and drops the changes that an erasure covers. Records how likely hidden changes are for
   * each of the others.
   */
  async check(first: Entry): Promise<void> {
    const { state, step, person } = this.environment;
    const { changes } = state();
    const entries = changes.filter(({ id }) => !this.assessed.has(id));
    const findings = new Map<string, Partial<Entry>>();
    const denials = new Map<string, ClientError>();
    const names = new Set([first, ...entries].map(({ list }) => list));
    for (const name of names) {
      const isOwn = ({ list }: Entry): boolean => list === name;
      const own = entries.filter(isOwn);
      const list = this.listOf(name);
      try {
        await list.check(changes.filter(isOwn), own);
      } catch (thrown) {
        const error = thrown as ClientError;
        // A list that the gateways lack, or that the user may no longer read, must not block the changes to other lists.
        if (!isListRejected(name, error)) throw error;
        if (mayBeWrongToken(error, person)) {
          denials.set(name, error);
          continue;
        }
        // An erased group may have no members left.
        await this.dropErased(name, error.details['erasedAt'] as string | undefined);
        return this.rejectList(name, error);
      }
      await this.dropErased(name, list.erasedAt);
      if (own.length === 0) continue;
      const now = { items: list.entries.items, version: list.entries.version, erasedAt: list.erasedAt };
      const stamp = listStampOf(now);
      for (const entry of own) {
        const isEvictable = list.isLimited && (this.theirs(entry) || !changes.find((each) => isSameItem(each, entry))!.base);
        const doubt = Math.max(entry.doubt, doubtOf(entry, now, stamp)) as Doubt;
        findings.set(entry.id, isEvictable ? { doubt, isEvictable: true } : { doubt });
      }
    }
    for (const [name, error] of denials) {
      // Unless the token works for another list, the changes wait for a new token.
      if (denials.size === names.size) throw error;
      await this.rejectList(name, error);
    }
    await step((before) => withEach(before, ({ id }) => findings.get(id) || false));
    entries.forEach(({ id }) => this.assessed.add(id));
    names.forEach((name) => this.listOf(name).setValid(!denials.has(name)));
  }

  private async dropErased(name: string, erasedAt: ListState['erasedAt']): Promise<void> {
    const { parts, offline, step } = this.environment;
    if (!erasedAt) return;
    await step((before) => {
      const now = offline.now();
      const covered = before.changes.filter((entry) => entry.list === name && isErased(entry, erasedAt, now, parts.times.lastMs));
      return withEndings(before.erasedAt! > erasedAt ? before : { ...before, erasedAt }, covered.map(erased));
    });
  }

  private rejectList(name: string, error: ClientError): Promise<void> {
    const { state, step } = this.environment;
    const endings = state()
      .changes.filter(({ list }) => list === name)
      .map((entry) => rejected(entry, error));
    return step((before) => withEndings(before, endings));
  }
}
