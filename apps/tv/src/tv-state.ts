/** Holds the current model. Each job updates its own fields, and the screen renders the result. */
import { settled } from './focus.js';
import { START, type TvModel } from './tv-model.js';

export class TvState {
  /** Read-only outside this class. */
  model: TvModel = START;
  private readonly listeners: (() => void)[] = [];
  private isDue = false;

  update(fields: Partial<TvModel> = {}): void {
    this.model = settled({ ...this.model, ...fields });
    if (this.isDue) return;
    this.isDue = true;
    void Promise.resolve().then(() => {
      this.isDue = false;
      this.listeners.forEach((listener) => listener());
    });
  }

  /** Calls `listener` once for all the updates of one event. */
  onChange(listener: () => void): void {
    this.listeners.push(listener);
  }
}
