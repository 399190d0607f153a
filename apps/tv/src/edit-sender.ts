/** Sends the TV's edits, and retries each one until a gateway responds. */
import { ClientError, type Favorites } from '@app/client';
import type { PendingEdit } from './shown-list.js';

const AGAIN_MS = 1_000;

export type SentEdit = Pick<PendingEdit, 'id' | 'film' | 'type' | 'to'>;

/** @param error why the edit was rejected; null if a later edit superseded it */
export type EditEnded = (edit: SentEdit, state: 'unsure' | 'done' | 'refused', error: Error | null) => void;

export class EditSender {
  /** For each film, the id of its latest add or remove, and the id of its latest edit of any type. */
  private readonly latest = new Map<string, { readonly addOrRemove: number; readonly any: number }>();

  /** @param ended may be called several times with `unsure` before the final state */
  constructor(
    private readonly favorites: Pick<Favorites, 'add' | 'remove' | 'move'>,
    private readonly after: (delayMs: number, task: () => void) => void,
    private readonly ended: EditEnded,
  ) {}

  send(edit: SentEdit): void {
    const { id, film, type } = edit;
    const { addOrRemove } = this.latest.get(film) || { addOrRemove: id };
    this.latest.set(film, { addOrRemove: type === 'move' ? addOrRemove : id, any: id });
    this.attempt(edit, () => this.request(edit));
  }

  private attempt(edit: SentEdit, request: () => Promise<unknown>): void {
    request().then(
      () => this.ended(edit, 'done', null),
      (error: Error) => {
        if (error instanceof ClientError && error.advice !== 'retry') return this.ended(edit, 'refused', error);
        this.ended(edit, 'unsure', null);
        const resume = error instanceof ClientError ? error.resume : null;
        this.after(AGAIN_MS, () => {
          if (resume !== null) this.attempt(edit, resume);
          // Resending the edit as a new operation would undo the later edit.
          else if (this.isOverridden(edit)) this.ended(edit, 'refused', null);
          else this.attempt(edit, () => this.request(edit));
        });
      },
    );
  }

  private isOverridden({ id, film, type }: SentEdit): boolean {
    const { addOrRemove, any } = this.latest.get(film)!;
    return id !== (type === 'move' ? any : addOrRemove);
  }

  private request({ film, type, to }: SentEdit): Promise<unknown> {
    const { favorites } = this;
    return type === 'add'
      ? favorites.add(film, { position: to })
      : type === 'remove'
        ? favorites.remove(film)
        : favorites.move(film, to);
  }
}
