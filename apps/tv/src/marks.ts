/** Keeps the user's positions and ratings current: the latest positions, and both values of the selected film. */
import type { Client } from '@app/client';
import { page } from './browser.js';
import type { Messages } from './messages.js';
import { starsOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

/** A film is looked up once the selection has rested on it for this long. */
const SELECTED_MS = 300;
const AGAIN_MS = 5_000;
const LOOK_UP = { deadlineMs: 3_000 };

export class Marks {
  private film: string | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    private readonly messages: Messages,
  ) {
    client.bookmarks.follow(
      ({ items }) => state.update({ positions: new Map(items.map(({ filmId, secondsWatched }) => [filmId, secondsWatched])) }),
      { onError: messages.failed },
    );
    state.onChange(() => state.model.film !== this.film && this.refresh());
  }

  /** Choosing the current rating again removes it. */
  rate(film: string, stars: number): void {
    const { ratings } = this.client;
    const isSame = starsOf(this.state.model) === stars;
    (isSame ? ratings.remove(film) : ratings.set(film, stars)).catch(this.messages.failed);
    this.state.update({ rating: { film, stars: isSame ? 0 : stars } });
    this.refresh();
  }

  /** Looks up the selected film soon, and ignores any lookup that is in progress. */
  refresh(delayMs = SELECTED_MS): void {
    clearTimeout(this.timer);
    this.film = this.state.model.film;
    this.timer = setTimeout(() => void this.lookUp(), delayMs);
  }

  private async lookUp(): Promise<void> {
    const { film, timer } = this;
    if (film === null || page.document.hidden || this.state.model.playing !== null) return this.refresh(AGAIN_MS);
    // Null means that there is none, and undefined that it is unknown. A bookmark reaches the model through `follow`.
    const [bookmark, rating] = await Promise.all([
      this.client.bookmarks.get(film, LOOK_UP).catch(() => undefined),
      this.client.ratings.get(film, LOOK_UP).catch(() => undefined),
    ]);
    if (timer !== this.timer) return;
    this.state.update({
      unknownPosition: bookmark === undefined ? film : null,
      rating: { film, stars: rating === undefined ? null : rating ? rating.stars : 0 },
    });
    this.refresh(AGAIN_MS);
  }
}
