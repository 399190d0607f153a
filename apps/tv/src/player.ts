/** Simulates playback, and saves the position as a bookmark. playback.ts has the rules. */
import type { Client } from '@app/client';
import { page } from './browser.js';
import { tabbed } from './focus.js';
import type { Press } from './keys.js';
import type { Messages } from './messages.js';
import { endOf, type Playing, resumeAt } from './playback.js';
import { aheadOf, type Button, filmOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

const TICK_MS = 1_000;
/** Playback runs at 60 times the normal speed. */
const SECONDS_PER_TICK = 60;
const SKIP_SECONDS = 600;
/** While the film plays, its position is saved whenever it has advanced this far. */
const SAVE_SECONDS = 300;
const LOOK_UP = { deadlineMs: 3_000 };

export class Player {
  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    private readonly messages: Messages,
  ) {
    setInterval(() => this.tick(), TICK_MS);
    page.document.addEventListener('visibilitychange', () => this.save());
  }

  /** Reads the position first, because another device may have changed it since the screen was drawn. */
  async play(film: string): Promise<void> {
    const opening: Playing = { film, seconds: null, saved: 0, isPaused: false };
    this.state.update({ area: 'player', button: 'pause', playing: opening });
    const bookmark = await this.client.bookmarks.get(film, LOOK_UP).catch(() => undefined);
    if (this.state.model.playing !== opening) return;
    const details = filmOf(this.state.model, film);
    if (bookmark === undefined)
      this.messages.alert(`Your position in ${details.title} is not available. Playing from the start.`);
    const saved = bookmark ? bookmark.secondsWatched : 0;
    this.change({ seconds: resumeAt(details, saved), saved });
  }

  press(press: Press): void {
    const { model } = this.state;
    if (press.type !== 'go') this.push(press.type === 'back' ? 'stop' : press.type === 'play' ? 'pause' : model.button);
    else if (press.to === 'left' || press.to === 'right') this.push(press.to === 'left' ? 'rewind' : 'forward');
    else if (press.to === 'up' || press.to === 'down') this.state.update(tabbed(model, press.to === 'up' ? -1 : 1));
  }

  push(button: Button): void {
    const { seconds, isPaused } = this.state.model.playing!;
    if (button === 'stop') return this.stop();
    if (seconds === null) return;
    if (button === 'pause') this.change({ isPaused: !isPaused });
    else if (button === 'ahead') this.seek(aheadOf(this.state.model) || seconds);
    else this.seek(seconds + (button === 'rewind' ? -SKIP_SECONDS : SKIP_SECONDS));
    this.save();
  }

  private tick(): void {
    const { playing } = this.state.model;
    if (playing === null || playing.seconds === null || playing.isPaused) return;
    const seconds = playing.seconds + SECONDS_PER_TICK;
    this.seek(seconds);
    if (Math.abs(seconds - playing.saved) >= SAVE_SECONDS) this.save();
  }

  private seek(seconds: number): void {
    const { film, saved } = this.state.model.playing!;
    const details = filmOf(this.state.model, film);
    const end = endOf(details, saved);
    if (seconds < end) return this.change({ seconds: Math.max(0, seconds) });
    // If the catalog has no running time, no position would count as finished.
    this.change({ seconds: details.runtimeMinutes || details.isGuess ? end : 0 });
    this.stop();
  }

  private stop(): void {
    this.save();
    this.state.update({ playing: null, area: 'buttons', button: 'play' });
  }

  /** A position that has not moved is not saved again, because another device may have replaced it. */
  private save(): void {
    const { playing } = this.state.model;
    if (playing === null || playing.seconds === null) return;
    if (playing.seconds === playing.saved || aheadOf(this.state.model) !== null) return;
    this.change({ saved: playing.seconds });
    this.client.bookmarks.set(playing.film, playing.seconds).catch(this.messages.failed);
  }

  private change(fields: Partial<Playing>): void {
    this.state.update({ playing: { ...this.state.model.playing!, ...fields } });
  }
}
