/** The settings as one process knows them: its own values, and the changes that it has read from the store. */
import type { RowEvent } from '@app/list-store';
import { DEFAULT_SETTINGS, type OwnSettings, type Settings, settingsFrom } from './definitions.js';
import { completeVersion, decodeChange, forgettable, inForce, inOrder, type StoredChange } from './settings-history.js';

export class LiveSettings {
  /** Replaced at each change, never modified. */
  current: Settings;
  #changes: readonly StoredChange[] = [];
  #version: number | null = null;

  /** @param onChange is told of each new version */
  constructor(
    readonly own: OwnSettings = DEFAULT_SETTINGS,
    private readonly onChange: (version: number) => void = () => {},
  ) {
    this.current = settingsFrom(new Map(), own);
  }

  /** All changes up to this one are in force here. Null: they have not been read yet, so this process uses its own values. */
  get version(): number | null {
    return this.#version;
  }

  /** In the order in which they count. */
  get changes(): readonly StoredChange[] {
    return this.#changes;
  }

  /**
   * Takes what the store says of the row with the changes. A change that was read once stays, because a replica without it may only be
   * behind; or it was forgotten, which alters nothing.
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
    if (this.#version !== before) this.onChange(this.#version);
  }
}
