/** Searches the catalog as the user types. The screen never shows the results of another text. */
import type { Client } from '@app/client';
import type { Catalog } from './catalog.js';
import { foundOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

/** Delay between the last keystroke and the search. */
const TYPED_MS = 150;
const AGAIN_MS = 2_000;
const OPTIONS = { limit: 30, deadlineMs: 3_000 };

export class Search {
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** Whether Enter was pressed before the results arrived. */
  private isSubmitted = false;

  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    private readonly catalog: Catalog,
  ) {}

  type(text: string): void {
    this.isSubmitted = false;
    this.state.update({ area: 'search', isByHand: true, search: text.replace(/^\s+/, ''), found: 'waiting' });
    this.refresh(TYPED_MS);
  }

  /** Moves the focus to the results, as soon as there are any. */
  submit(): void {
    const { model } = this.state;
    this.isSubmitted = model.search !== '' && model.found === 'waiting';
    if (model.search === '' || foundOf(model).length > 0) this.state.update({ area: 'films' });
  }

  /** Searches for the current text, and ignores any search that is in progress. */
  refresh(delayMs = 0): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.run(), delayMs);
  }

  private async run(): Promise<void> {
    const { timer } = this;
    const { search } = this.state.model;
    if (search === '') return;
    const films = await this.client.films.search(search.trim(), OPTIONS).catch(() => null);
    if (timer !== this.timer || search !== this.state.model.search) return;
    if (films) {
      this.catalog.learn(films);
      this.state.update({ found: films.map(({ id }) => id) });
    } else {
      if (this.state.model.found === 'waiting') this.state.update({ found: 'failed' });
      this.refresh(AGAIN_MS);
    }
    if (this.isSubmitted && this.state.model.area === 'search') this.submit();
  }
}
