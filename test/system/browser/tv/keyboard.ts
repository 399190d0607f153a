/** The search describes the text in its field, and every control works from the keyboard. */
import { expect, it } from 'vitest';
import { api, expectReadable, expectSoon, PHONE, TV, type TvSite, Viewer } from './viewer.js';

export function keyboardTests(site: TvSite): void {
  it('opens the film that was typed, even if Enter comes before the results', async () => {
    const tv = await Viewer.open(site, 'hasty', { films: ['fargo-1996'] });
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await tv.page.route(/search=/, (route) => released.then(() => route.continue()));
    await tv.page.keyboard.type('grease');
    await tv.press('Enter', 'Enter', 'Enter');
    expect(await tv.films('My list')).toEqual(['fargo-1996']);
    release();
    await expectSoon(() => tv.focus()).toMatch(/^Grease, /);
    await tv.press('Enter', 'Enter');
    expect(await tv.films('My list')).toEqual(['grease-1978', 'fargo-1996']);
  });

  it('describes a search that finds nothing, and one that fails', async () => {
    const tv = await Viewer.open(site, 'searches', { size: PHONE });
    const heading = () => tv.page.getByRole('heading', { level: 2 }).innerText();
    await tv.page.locator('.card.chosen').waitFor();
    await tv.page.keyboard.type('qqqxzzy');
    await expectSoon(heading).toBe('No films match “qqqxzzy”');
    await tv.page.getByRole('searchbox').fill('grease');
    await expectSoon(heading).toBe('Grease');
    await tv.disconnect();
    await tv.page.getByRole('searchbox').fill('fargo');
    expect(await tv.page.locator('[data-row=found]').count()).toBe(0);
    await expectSoon(heading).toBe('Cannot search for “fargo” right now');
    await tv.reconnect();
    await expectSoon(heading).toBe('Fargo');
  });

  it('acts once on a key that is held down', async () => {
    const tv = await Viewer.open(site, 'holds', { films: ['fargo-1996'] });
    await tv.press('Enter');
    for (let repeats = 0; repeats < 4; repeats++) await tv.page.keyboard.down('Enter');
    await tv.page.keyboard.up('Enter');
    expect(await tv.focus()).toBe('Add to my list');
  });

  it.each([TV, PHONE])('reaches every control with Tab, and shows it, on a screen of $width pixels', async (size) => {
    await api(site, 'PUT', `tabs-${size.width}/bookmarks/inception-2010`, { secondsWatched: 7_000 });
    const tv = await Viewer.open(site, `tabs-${size.width}`, { films: ['inception-2010', 'fargo-1996'], size });
    await tv.button(/^Resume/);
    await tv.button(/Take zone-c down/);
    const stops: string[] = [];
    for (let step = 0; step < 14; step++) {
      await tv.press('Tab');
      stops.push((await tv.focus())?.split(/[ ,]/)[0] ?? 'nothing');
      const box = await tv.page.locator(':focus').boundingBox({ timeout: 1_000 });
      expect(box!.x + box!.width).toBeLessThanOrEqual(size.width);
    }
    expect(stops.join(' ')).toBe('Search zone-a zone-b zone-c Remove Resume Earlier Later Rate Rate Rate Rate Rate Inception');
  });

  it('keeps the focus on Later when another device shrinks the list', async () => {
    const tv = await Viewer.open(site, 'shrinks', { films: ['fargo-1996', 'grease-1978'] });
    await tv.press('Enter', 'ArrowRight', 'ArrowRight', 'ArrowRight');
    await api(site, 'DELETE', 'shrinks/favorites/grease-1978');
    await expectSoon(() => tv.films('My list')).toEqual(['fargo-1996']);
    await tv.press('Enter');
    expect([await tv.focus(), await tv.films('My list')]).toEqual(['Later', ['fargo-1996']]);
  });

  it("shows another device's rating, changes it and removes it", async () => {
    await api(site, 'PUT', 'rates/ratings/fargo-1996', { stars: 2 });
    const tv = await Viewer.open(site, 'rates', { films: ['fargo-1996'] });
    const stars = async () => (await api(site, 'GET', 'rates/ratings/fargo-1996'))?.stars;
    await tv.page.getByRole('button', { name: 'Rate 2 of 5', pressed: true }).waitFor();
    await tv.press('Enter', ...Array<string>(5).fill('ArrowRight'), 'Enter');
    await expectSoon(stars).toBe(4);
    await expectReadable(tv, 'Your rating of Fargo is saved.');
    await tv.press('Enter');
    await expectSoon(stars).toBeUndefined();
    await expectReadable(tv, 'Not rated');
  });

  it('searches for a title that starts with digits, and kills no zone', async () => {
    const tv = await Viewer.open(site, 'digits');
    const faults: string[] = [];
    await tv.page.route(/\/console\/zones\//, (route) => void faults.push(route.request().url()));
    await tv.button(/Take zone-a down/);
    await tv.page.keyboard.type('12 angry men');
    expect([await tv.page.getByRole('searchbox').inputValue(), faults]).toEqual(['12 angry men', []]);
    await tv.page.getByRole('heading', { name: '12 Angry Men', level: 2, exact: true }).waitFor();
  });
}
