/**
 * Keeps a restore of lists from granting access, and reports what happened to each list.
 *
 * A policy or a guard can read any declared list, whether it holds a group's members, a user's roles, or blocked users. Only the
 * application's code shows which lists those are, so a restore changes a declared list only if the operator names it.
 */
import { declaredListOf, type RowKey, sharedListOf } from '@app/contracts';
import { partsOfRow } from '@app/privacy';
import { counted } from '@app/terminal';
import type { Change, ChangeOptions } from './list-changes.js';

export const mayDecideAccess = (key: RowKey): boolean => (declaredListOf(key) ?? sharedListOf(key)) !== null;

interface Outcome {
  readonly isLeftOut: boolean;
  readonly owner: 'user' | 'group' | null;
  items: number;
  owners: number;
}

export class ListOutcomes {
  readonly #byName = new Map<string, Outcome>();

  constructor(
    private readonly nameOf: (key: RowKey) => string,
    private readonly isDryRun: boolean,
  ) {}

  /** Returns the options with which to change one row. */
  recording(options: ChangeOptions): ChangeOptions {
    const count = this.#counterOfOneRow(false);
    const onChange = (change: Change): void => {
      if (change.kind !== 'keep' && change.kind !== 'skip') count(change);
      options.onChange(change);
    };
    return { ...options, onChange };
  }

  /** Returns the options with which one row's differences are only counted. */
  leavingOut(): ChangeOptions {
    const count = this.#counterOfOneRow(true);
    return { isDryRun: true, warn: () => {}, onChange: (change) => (change.kind === 'skip' ? undefined : count(change)) };
  }

  /** One line for each list that was changed or left out. */
  get lines(): string[] {
    return this.#sorted.map(([name, { isLeftOut, owner, items, owners }]) => {
      const verb = isLeftOut ? 'left out' : this.isDryRun ? 'would change' : 'changed';
      return `${name}: ${verb} ${counted(items, 'item')}${owner === null ? '' : ` of ${counted(owners, owner)}`}`;
    });
  }

  /** Says how to restore the lists that were left out, or is null if there are none. */
  get remedy(): string | null {
    const flags = this.#sorted.flatMap(([name, { isLeftOut }]) => (isLeftOut ? `--list ${name}` : []));
    if (flags.length === 0) return null;
    return (
      'a declared list can decide who has access, so it is restored only if you name it. Repeat the command with those of ' +
      `these options that are safe: ${flags.join(' ')}`
    );
  }

  get #sorted(): [string, Outcome][] {
    return [...this.#byName].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  #counterOfOneRow(isLeftOut: boolean): (change: Change) => void {
    let outcome: Outcome | undefined;
    return ({ key }) => {
      if (outcome === undefined) {
        const [name, parts] = [this.nameOf(key), partsOfRow(key)];
        outcome = this.#byName.get(name) ?? {
          isLeftOut,
          owner: parts && (parts.owner.isGroup ? 'group' : 'user'),
          items: 0,
          owners: 0,
        };
        outcome.owners++;
        this.#byName.set(name, outcome);
      }
      outcome.items++;
    };
  }
}
