/** A viewer at a TV or a phone, who uses only the keyboard, and the API that the viewer's other devices use. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { untilServed } from '../../../support/patient-requests.js';

export const SHOWN_WITHIN_MS = 30_000;
export const TV = { width: 1920, height: 1080 };
export const PHONE = { width: 390, height: 844 };

/** The cluster and the browser that tv.long-spec.ts shares with the tests in this folder. */
export interface TvSite {
  /** The URL with the console's token. */
  readonly url: string;
  readonly gateways: readonly string[];
  readonly newTv: (size: typeof TV) => Promise<Page>;
}

export const expectSoon = <Value>(read: () => Promise<Value>) => expect.poll(read, { timeout: SHOWN_WITHIN_MS, interval: 100 });

/** Sends a request as another device. @param path relative to `/v1/users/` @returns the body, or null after a 204 or a 404 */
export async function api(site: TvSite, method: string, path: string, body?: object): Promise<any> {
  const content = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await untilServed(() => fetch(`${site.gateways[0]}/v1/users/${path}`, { method, ...content }));
  expect([200, 201, 204, 404]).toContain(response.status);
  return response.status === 204 || response.status === 404 ? null : response.json();
}

export class Viewer {
  private readonly isGateway = ({ origin }: URL): boolean => this.site.gateways.includes(origin);

  private constructor(
    private readonly site: TvSite,
    readonly page: Page,
  ) {}

  /** Opens a new device, with the first of the given films selected. @param films are added to the user's list */
  static async open(site: TvSite, user: string, { films = [] as string[], size = TV, query = '' } = {}): Promise<Viewer> {
    if (films.length > 0) await api(site, 'POST', `${user}/favorites`, { add: films });
    const viewer = new Viewer(site, await site.newTv(size));
    onTestFinished(() => viewer.page.close());
    await viewer.page.emulateMedia({ reducedMotion: 'reduce' });
    await viewer.page.goto(`${site.url}?user=${encodeURIComponent(user)}${query}`);
    if (films.length > 0) await viewer.page.locator(`.chosen[data-film=${films[0]}][aria-label*=" · "]`).waitFor();
    return viewer;
  }

  async press(...keys: string[]): Promise<void> {
    for (const key of keys) await this.page.keyboard.press(key);
  }

  /** Returns the label of the control that has the focus. */
  focus(): Promise<string | null> {
    return this.page.evaluate(() => (globalThis as any).document.activeElement.getAttribute('aria-label') as string | null);
  }

  films(row: string): Promise<string[]> {
    const cards = this.page.getByRole('row', { name: row, exact: true }).getByRole('gridcell');
    return cards.evaluateAll((all: any[]) => all.map((card) => card.dataset.film as string));
  }

  button(name: string | RegExp): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).waitFor();
  }

  /** Fails every new request to a gateway. */
  async disconnect(): Promise<void> {
    await this.page.route(this.isGateway, (route) => route.abort());
  }

  async reconnect(): Promise<void> {
    await this.page.unroute(this.isGateway);
    await this.page.evaluate(() => (globalThis as any).dispatchEvent(new Event('online')));
  }
}

/** Waits for a text, and checks that it is wholly on the screen, with nothing on top of it. */
export async function expectReadable({ page }: Viewer, text: string | RegExp): Promise<void> {
  const element = page.getByText(text).first();
  await element.waitFor();
  const isReadable = await element.evaluate((shown: any) => {
    const { document, innerWidth, innerHeight } = globalThis as any;
    const { left, top, right, bottom } = shown.getBoundingClientRect();
    shown.style.pointerEvents = 'auto';
    const isOnTop = shown.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
    return isOnTop && left >= 0 && top >= 0 && right <= innerWidth && bottom <= innerHeight;
  });
  expect([text, isReadable]).toEqual([text, true]);
}
