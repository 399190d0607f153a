/** Unknown, unsaved, dropped and invalid look like what they are. */
import { expect, it } from 'vitest';
import { api, expectReadable, expectSoon, PHONE, type TvSite, Viewer } from './viewer.js';

const FILMS = { 'fargo-1996': 'Fargo', 'grease-1978': 'Grease', 'alien-1979': 'Alien', 'inception-2010': 'Inception' };

export function messageTests(site: TvSite): void {
  it('shows queued removals as unsaved, and a readable message for each that is dropped', async () => {
    const films = Object.keys(FILMS);
    const tv = await Viewer.open(site, 'dropped', { films, size: PHONE });
    await tv.disconnect();
    await tv.press('Enter', 'Enter');
    expect(await tv.page.getByRole('status').innerText()).not.toContain('no longer');
    await expectReadable(tv, 'Not saved yet: the removal of Fargo.');
    for (let more = 0; more < 3; more++) await tv.press('Escape', 'Enter', 'Enter');
    await api(site, 'POST', 'dropped/favorites', { remove: films });
    await api(site, 'POST', 'dropped/favorites', { add: films });
    await tv.reconnect();

    const messages = Object.values(FILMS).map(
      (title) => `Could not save the removal of ${title}, because it was changed on another device.`,
    );
    const alerts = tv.page.getByRole('status').getByText(/^Could not/);
    await expectSoon(() => alerts.allTextContents()).toEqual(messages.slice(0, 3));
    for (const message of messages) await expectReadable(tv, message);
    expect([await tv.films('My list'), await tv.page.getByText('Not saved yet').count()]).toEqual([films, 0]);
  });

  it('explains a rejected change in plain words, on top of the player', async () => {
    // The gateways reject a device name of this length.
    const tv = await Viewer.open(site, 'rejected', { query: `&device=${'x'.repeat(300)}` });
    await tv.page.locator('.card.chosen').waitFor();
    await tv.disconnect();
    await tv.press('Enter', 'Enter', 'ArrowRight', 'Enter');
    await tv.page.getByRole('dialog').waitFor();
    await tv.reconnect();
    await expectReadable(tv, /^Could not save the addition of .+, because the service did not accept the request\.$/);
  });

  it('says that the user id is invalid', async () => {
    const tv = await Viewer.open(site, 'José', { size: PHONE });
    await expectReadable(tv, '“José” is not a valid user id');
  });
}
