/** Renders the model, then synchronizes the browser's focus and scroll positions with it. */
import { type Element, page } from './browser.js';
import { render } from './preact.js';
import type { Seen } from './rows-view.js';
import type { TvModel } from './tv-model.js';
import type { TvState } from './tv-state.js';
import { tvView } from './tv-view.js';
import type { ZonesStatus } from './zones.js';

/** Width of a card plus its gap, in card widths. Must match tv.css. */
const STEP = 1.1;
/** Scrolling counts as finished this long after the last scroll event. */
const SCROLL_ENDS_MS = 160;

const elements = (selector: string): Element[] =>
  Array.prototype.slice.call(page.document.getElementById('tv')!.querySelectorAll(selector)) as Element[];
const element = (selector: string): Element | null => page.document.getElementById('tv')!.querySelector(selector);
const behavior = (): 'smooth' | 'auto' => (page.matchMedia('(prefers-reduced-motion: reduce)').matches ? 'auto' : 'smooth');

export class Screen {
  private seen: Seen = { rows: [0, 3], columns: {} };
  /** The current or target scroll position of each row. */
  private scrolled: Record<string, number> = {};
  private top = 0;
  /** Measured once per screen size. */
  private fit: number | null = null;
  private step = 1;
  private row: string | null = null;
  private ends: Readonly<Record<string, unknown>> = {};

  constructor(
    private readonly state: TvState,
    private readonly zones: () => ZonesStatus,
  ) {
    page.document.addEventListener('scroll', ({ target }) => this.hasScrolled(target), true);
    page.addEventListener('resize', () => this.resized());
    state.onChange(() => this.draw());
    this.draw();
  }

  /** Number of films that fit side by side. Null until a card has been rendered. */
  private get columns(): number | null {
    const [track, card] = [element('.track'), element('.card')];
    if (this.fit === null && track && card) {
      const edge = 2 * (element('.edge') || { offsetWidth: 0 }).offsetWidth;
      this.step = card.offsetWidth * STEP;
      this.fit = Math.max(1, Math.floor((track.clientWidth - edge + this.step - card.offsetWidth) / this.step));
    }
    return this.fit;
  }

  private resized(): void {
    this.fit = null;
    this.scrolled = {};
    this.row = null;
    this.draw();
  }

  draw(): void {
    const { model } = this.state;
    const before = this.placeOfChosen();
    render(tvView(model, this.zones(), this.seen), page.document.getElementById('tv')!);
    const after = this.placeOfChosen();
    const [rows, chosen] = [element('#rows'), element('.row.chosen')];
    // Keep the selected row in place when a new row appears above it, unless the screen is scrolled to the top.
    if (rows && chosen && this.row === model.row && this.top > 0 && before !== after) {
      this.top += (after - before) * chosen.offsetHeight;
      rows.scrollTop = this.top;
    }
    this.focus(model);
    this.scroll(model);
    const { columns } = this;
    if (columns !== null && columns !== model.columns) this.state.update({ columns });
  }

  private placeOfChosen(): number {
    const chosen = element('.row.chosen');
    return chosen ? elements('.row').indexOf(chosen) : -1;
  }

  private focus({ area, button, zone }: TvModel): void {
    const wanted = {
      films: '.card.chosen',
      buttons: `[data-button=${button}]`,
      search: '[data-search]',
      zones: `[data-zone="${zone}"]`,
      player: `[data-button=${button}]`,
    }[area];
    const target = element(wanted);
    if (target && target !== page.document.activeElement) target.focus({ preventScroll: true });
  }

  private scroll({ row, scrolled }: TvModel): void {
    if (this.columns === null) return;
    for (const id of Object.keys(scrolled)) {
      if (this.scrolled[id] === scrolled[id]) continue;
      const track = element(`[data-track="${id}"]`);
      if (!track) continue;
      this.scrolled[id] = scrolled[id]!;
      const left = scrolled[id]! * this.step;
      const isFar = Math.abs(left - track.scrollLeft) > 2 * track.clientWidth;
      track.scrollTo({ left, behavior: isFar ? 'auto' : behavior() });
    }
    const rows = element('#rows');
    const chosen = element('.row.chosen');
    if (!rows || !chosen || row === this.row) return;
    this.row = row;
    const all = elements('.row');
    const at = all.indexOf(chosen);
    const fit = Math.max(1, Math.floor(rows.clientHeight / chosen.offsetHeight + 0.12));
    const first = all.findIndex(({ offsetTop, offsetHeight }) => offsetTop + offsetHeight / 2 > this.top);
    const top = all[at < first ? at : Math.max(first, at - fit + 1)]!.offsetTop;
    if (top === this.top) return;
    this.top = top;
    rows.scrollTo({ top, behavior: behavior() });
  }

  private hasScrolled(target: Element): void {
    if (!target.dataset) return;
    const id = target.dataset['track'];
    if (id !== undefined) {
      const column = Math.round(target.scrollLeft / this.step);
      if (Math.abs(column - (this.seen.columns[id] || 0)) >= 2)
        this.see({ ...this.seen, columns: { ...this.seen.columns, [id]: column } });
      this.atEnd(id, () => {
        if (this.scrolled[id] === column || (this.scrolled[id] === undefined && column === 0)) return;
        this.scrolled[id] = column;
        this.state.update({ scrolled: { ...this.state.model.scrolled, [id]: column } });
      });
    } else if (target === element('#rows')) {
      const all = elements('.row');
      const isSeen = ({ offsetTop, offsetHeight }: Element): boolean =>
        offsetTop + offsetHeight > target.scrollTop && offsetTop < target.scrollTop + target.clientHeight;
      const first = all.findIndex(isSeen);
      const last = first + all.filter(isSeen).length - 1;
      if (first !== this.seen.rows[0] || last !== this.seen.rows[1]) this.see({ ...this.seen, rows: [first, last] });
      this.atEnd('#rows', () => (this.top = target.scrollTop));
    }
  }

  private see(seen: Seen): void {
    this.seen = seen;
    this.state.update();
  }

  private atEnd(name: string, act: () => void): void {
    clearTimeout(this.ends[name] as number | undefined);
    this.ends = { ...this.ends, [name]: setTimeout(act, SCROLL_ENDS_MS) };
  }
}
