/** One process's view of the settings: its local values, overridden by the changes that it has read from the store. */
import { type Observable, Subject } from 'rxjs';
import type { RowEvent } from '@app/list-store';
import { DEFAULT_SETTINGS, type OwnSettings, type Settings, settingsFrom } from './definitions.js';
import { completeVersion, decodeChange, forgettable, inForce, inOrder, type StoredChange } from './settings-history.js';

export class LiveSettings {
  /** Immutable; replaced on each change. */
  current: Settings;
  #changes: readonly StoredChange[] = [];
  #version: number | null = null;
  readonly #versions = new Subject<number>();
  /** Emits each new version. Hot. */
  readonly versions$: Observable<number> = this.#versions.asObservable();

  constructor(readonly own: OwnSettings = DEFAULT_SETTINGS) {
    this.current = settingsFrom(new Map(), own);
  }

  /**
   * All changes up to this version are in effect. The version is null until the settings have been read, and the local values
   * apply until then.
   */
  get version(): number | null {
    return this.#version;
  }

  /** In the order in which they apply. */
  get changes(): readonly StoredChange[] {
    return this.#changes;
  }

  /**
   * Merges an event from the settings row. A known change is kept even if the event lacks it. In that case, either the replica is
   * lagging or the change has been pruned, and keeping a pruned change does not affect the settings.
   */
  take(event: RowEvent): void {
    const known = new Map(this.#changes.map((change) => [change.item, change]));
    const items =
      event.kind === 'full' ? event.items : event.changes.flatMap((change) => (change.kind === 'removed' ? [] : [change.now]));
    for (const change of items.map(decodeChange)) if (change !== null) known.set(change.item, change);
    const ordered = inOrder(known.values());
    const old = new Set(forgettable(ordered));
    this.#changes = ordered.filter((change) => !old.has(change));
    const before = this.#version;
    this.#version = completeVersion(this.#changes);
    this.current = settingsFrom(new Map([...inForce(this.#changes)].map(([name, { text }]) => [name, text])), this.own);
    if (this.#version !== before) this.#versions.next(this.#version);
  }
}
