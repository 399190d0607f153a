/**
 * A small last-writer-wins map that describes a cluster: its processes, operators and keys. The map is not kept in the replicated
 * store, for three reasons: processes need it in order to reach the store, they need it before the store has a quorum, and a
 * restore must not bring back old credentials.
 *
 * Merging is commutative, associative and idempotent, so all processes converge. A write supersedes every version that the writer
 * has seen. Clocks decide only between concurrent writes.
 *
 * Changes are saved in the background. Each one reaches all processes at once, so a blocking write to slow disks would stop every zone.
 */
import { createHash } from 'node:crypto';
import { type Observable, Subject } from 'rxjs';
import type { ProcessRole, StateEntries, StateEntry } from '@app/admin-api';
import { HISTORIES_MAX } from '@app/contracts';
import type { Clock } from '@app/time';
import { FOR_GATEWAYS, type Invitation, type StateChanges, type StateKey, type StateValues } from './state-keys.js';

/** The version of a value that a store node has read from a file for a replica. The last such value to arrive wins. */
export const UNVERSIONED = -1;

export const AUDIT_ENTRIES_MAX = 1_000;
/** For each application, and for the admin token. */
export const ENROLLMENTS_MAX = 100;
/** The group of the calls that gateways report. It is not a valid name for an application. */
export const GATEWAY_CALLS = 'enrollment/gateway calls';
/** How long expired invitations and deleted processes are remembered. */
const REMEMBERED_MS = 30 * 24 * 60 * 60 * 1000;

type Prefix =
  | 'process'
  | 'operator'
  | 'removed'
  | 'departure'
  | 'invitation'
  | 'audit'
  | 'region'
  | 'credential'
  | 'enrollment'
  | 'backup-history';

export class ClusterState {
  #entries: Map<string, StateEntry>;
  readonly #derived = new Map<string, unknown>();
  #saved: Promise<string | null> = Promise.resolve(null);
  #isSaveWaiting = false;
  readonly #changes$ = new Subject<void>();
  /** Emits synchronously after each change. */
  readonly changes$: Observable<void> = this.#changes$.asObservable();

  /**
   * Why the last attempt to save the entries failed, or null. Changes take effect in memory even if saving fails, so that a full disk
   * cannot block a revocation.
   */
  saveFailure: string | null = null;

  /** @param write stores the entries durably, or rejects. Its calls never overlap. */
  constructor(
    entries: StateEntries,
    private readonly clock: Pick<Clock, 'wallMs'>,
    private readonly write: (entries: StateEntries) => Promise<void> | void = () => {},
  ) {
    this.#entries = new Map(Object.entries(entries));
  }

  get<Key extends StateKey>(key: Key): StateValues[Key] | undefined {
    return (this.#entries.get(key)?.value ?? undefined) as StateValues[Key] | undefined;
  }

  /** Returns the entries under `PREFIX/`, sorted by the rest of their keys. */
  list<P extends Prefix>(prefix: P): [name: string, value: StateValues[`${P}/${string}`]][] {
    const list = this.derived(prefix, () =>
      [...this.#entries]
        .filter(([key, { value }]) => value !== null && key.startsWith(`${prefix}/`))
        .map(([key, { value }]): [string, never] => [key.slice(prefix.length + 1), value as never])
        .sort(byKey),
    );
    return [...list];
  }

  /** Returns the result of `compute`, which is cached under `name` until the state changes. */
  derived<Value>(name: string, compute: () => Value): Value {
    if (!this.#derived.has(name)) this.#derived.set(name, compute());
    return this.#derived.get(name) as Value;
  }

  /** Applies changes to this copy, and returns their entries. */
  set(changes: StateChanges): StateEntries {
    const entries: Record<string, StateEntry> = {};
    for (const [key, value = null] of Object.entries(changes))
      entries[key] = { version: Math.max(this.clock.wallMs(), (this.#entries.get(key)?.version ?? 0) + 1), value };
    this.merge(entries);
    return entries;
  }

  /** Sets a default value. Any ordinary write, and any default that was set earlier, takes precedence over it. */
  setDefault<Key extends StateKey>(key: Key, value: StateValues[Key]): void {
    this.merge({ [key]: { version: -this.clock.wallMs(), value } });
  }

  merge(entries: StateEntries): void {
    const merged = new Map(this.#entries);
    for (const [key, entry] of Object.entries(entries)) if (supersedes(entry, merged.get(key))) merged.set(key, entry);
    prune(merged, this.clock.wallMs());
    if (merged.size === this.#entries.size && [...merged].every(([key, entry]) => this.#entries.get(key) === entry)) return;
    this.#entries = merged;
    this.#derived.clear();
    this.save();
    this.#changes$.next();
  }

  /** Every change calls this. Call it again to retry after a failure. The changes made during one write share the next. */
  save(): void {
    if (this.#isSaveWaiting) return;
    this.#isSaveWaiting = true;
    this.#saved = this.#saved.then(async () => {
      this.#isSaveWaiting = false;
      try {
        await this.write(Object.fromEntries(this.#entries));
        this.saveFailure = null;
      } catch (error) {
        this.saveFailure = (error as Error).message;
      }
      return this.saveFailure;
    });
  }

  /** Resolves to null once the current entries are on disk, or to the reason why they could not be saved. */
  saved(): Promise<string | null> {
    return this.#saved;
  }

  /** Returns the entries that a process with this role may have. */
  entriesFor(role: ProcessRole): StateEntries {
    const entries = Object.fromEntries([...this.#entries].sort(byKey));
    return role === 'store' ? entries : withoutSecrets(entries);
  }

  /** Returns a hash of `entriesFor(role)`. */
  digestFor(role: ProcessRole): string {
    return this.derived(`digest for ${role}`, () =>
      createHash('sha256')
        .update(JSON.stringify(this.entriesFor(role)))
        .digest('base64'),
    );
  }
}

const byKey = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1);

function supersedes(entry: StateEntry, held: StateEntry | undefined): boolean {
  if (entry.version !== held?.version) return entry.version > (held?.version ?? -Infinity);
  const [text, heldText] = [JSON.stringify(entry.value), JSON.stringify(held.value)];
  return entry.version === UNVERSIONED ? text !== heldText : text > heldText;
}

function prune(entries: Map<string, StateEntry>, nowMs: number): void {
  const audit = [...entries.keys()].filter((key) => key.startsWith('audit/')).sort();
  for (const key of audit.slice(0, -AUDIT_ENTRIES_MAX)) entries.delete(key);
  const histories = [...entries].filter(([key]) => key.startsWith('backup-history/')).sort(byKey);
  for (const [key] of histories.sort(([, a], [, b]) => a.version - b.version).slice(0, -HISTORIES_MAX)) entries.delete(key);
  const enrollments = [...entries.keys()].filter((key) => key.startsWith('enrollment/')).sort();
  for (const [at, key] of enrollments.entries()) {
    const kept = key.startsWith(GATEWAY_CALLS) ? AUDIT_ENTRIES_MAX : ENROLLMENTS_MAX;
    if (enrollments[at + kept]?.split('/')[1] === key.split('/')[1]) entries.delete(key);
  }
  for (const [key, { version, value }] of entries) {
    const isInvitation = key.startsWith('invitation/');
    if (!isInvitation && !(key.startsWith('process/') && value === null)) continue;
    if (((value as Invitation | null)?.expiresAtMs ?? version) < nowMs - REMEMBERED_MS) entries.delete(key);
  }
}

function withoutSecrets(entries: StateEntries): StateEntries {
  const shared = Object.fromEntries(Object.entries(entries).filter(([key]) => FOR_GATEWAYS.test(key)));
  const { authorities } = shared;
  if (!authorities?.value) return shared;
  const value = (authorities.value as StateValues['authorities']).map(({ certificate }) => ({ certificate, key: '' }));
  return { ...shared, authorities: { version: authorities.version, value } };
}
