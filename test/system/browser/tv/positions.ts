/** Playback positions follow the viewer between devices and through an outage. */
import { expect, it } from 'vitest';
import { api, expectReadable, expectSoon, PHONE, type TvSite, Viewer } from './viewer.js';

/** It lasts 87 minutes. */
const FARGO = 'fargo-1996';
const PLAY = ['Enter', 'ArrowRight', 'Enter'];

export function positionTests(site: TvSite): void {
  const minuteOf = async (user: string, film = FARGO): Promise<number> =>
    (await api(site, 'GET', `${user}/bookmarks/${film}`))?.secondsWatched / 60;
  const watchElsewhere = (user: string, minute: number, film = FARGO) =>
    api(site, 'PUT', `${user}/bookmarks/${film}`, { secondsWatched: minute * 60 });
  const shownMinute = async ({ page }: Viewer): Promise<number> => {
    const [hours, minutes] = (
      await page
        .getByRole('dialog')
        .getByText(/^\d+:\d\d$/)
        .first()
        .innerText()
    ).split(':');
    return 60 * Number(hours) + Number(minutes);
  };
  /** Starts the selected film, and pauses it. @returns the minute at which it is paused */
  async function startPaused(viewer: Viewer): Promise<number> {
    await viewer.press(...PLAY);
    await viewer.page.getByText('Playing at 60× speed').waitFor();
    await viewer.press('Enter');
    return shownMinute(viewer);
  }

  /** Opens a TV that is offline, and does not know that the user is at that minute. */
  async function openBlind(user: string, minute: number): Promise<Viewer> {
    const tv = await Viewer.open(site, user, { films: [FARGO] });
    await tv.disconnect();
    await tv.page.addInitScript(
      `for (const key of Object.keys(localStorage)) if (/(bookmarks|ratings)$/.test(key)) delete localStorage[key]`,
    );
    await tv.page.reload();
    await watchElsewhere(user, minute);
    await tv.button('Play (position unknown)');
    return tv;
  }

  it('offers to resume on a TV that was already on, and after a reload during an outage', async () => {
    const tv = await Viewer.open(site, 'resumes', { films: [FARGO] });
    await tv.button('Play');
    await watchElsewhere('resumes', 50);
    await tv.button('Resume at 50 min');
    await expectSoon(() => tv.films('Continue watching')).toEqual([FARGO]);

    await tv.disconnect();
    await tv.page.reload();
    await tv.button('Resume at 50 min');
    expect(await tv.films('Continue watching')).toEqual([FARGO]);
    expect(await startPaused(tv)).toBeGreaterThanOrEqual(50);
    await tv.press('ArrowRight');
    const minute = await shownMinute(tv);
    await expectReadable(tv, 'Not saved yet: your position in Fargo.');
    await tv.page.reload();
    await tv.button(/^Resume at 1 h/);
    await tv.reconnect();
    await expectSoon(() => minuteOf('resumes')).toBe(minute);
  });

  it('starts at a position that another TV has just saved, and does not overwrite a later one', async () => {
    const tv = await Viewer.open(site, 'two-tvs', { films: [FARGO], size: PHONE });
    await watchElsewhere('two-tvs', 20);
    const minute = await startPaused(tv);
    expect(minute).toBeGreaterThanOrEqual(20);
    await expectSoon(() => minuteOf('two-tvs')).toBe(minute);

    await watchElsewhere('two-tvs', 70);
    await expectReadable(tv, 'Another device is at 1 h 10 min.');
    await tv.press('ArrowRight', 'Escape');
    await tv.button('Resume at 1 h 10 min');
    expect(await minuteOf('two-tvs')).toBe(70);
  });

  it('keeps a position that was unknown when Play was pressed, and offers to jump there', async () => {
    const tv = await openBlind('blind', 50);
    await expectReadable(tv, 'Rating unknown');
    await startPaused(tv);
    await expectReadable(tv, 'Your position in Fargo is not available.');
    await tv.press('ArrowRight');
    await tv.reconnect();
    await expectReadable(tv, 'Could not save your position in Fargo');
    await tv.press('ArrowRight');
    await expectReadable(tv, 'Another device is at 50 min.');
    await tv.press('Tab', 'Tab');
    expect([await tv.focus(), await minuteOf('blind')]).toEqual(['Jump to 50 min', 50]);
    await tv.press('Enter');
    expect([await shownMinute(tv), await tv.focus()]).toEqual([50, 'Continue']);
  });

  it('replaces a position that was unknown once the viewer has watched past it', async () => {
    const tv = await openBlind('passes', 5);
    await startPaused(tv);
    await tv.press('ArrowRight');
    const minute = await shownMinute(tv);
    await tv.reconnect();
    await expectSoon(() => minuteOf('passes')).toBe(minute);
  });

  it("drops a queued position if another device's is newer", async () => {
    await watchElsewhere('stale', 10);
    const tv = await Viewer.open(site, 'stale', { films: [FARGO] });
    await tv.button('Resume at 10 min');
    await tv.disconnect();
    await startPaused(tv);
    await tv.press('ArrowRight', 'ArrowRight', 'Escape');
    await watchElsewhere('stale', 25);
    await tv.reconnect();
    await expectReadable(tv, 'Could not save your position in Fargo, because it was changed on another device.');
    await tv.button('Resume at 25 min');
    expect(await minuteOf('stale')).toBe(25);
  });

  it('stores what it shows after a pause and after a rewind to the start', async () => {
    const tv = await Viewer.open(site, 'pauses', { films: [FARGO] });
    await tv.press(...PLAY);
    await tv.page.getByText('Playing at 60× speed').waitFor();
    await expectSoon(() => shownMinute(tv)).toBeGreaterThan(0);
    await tv.disconnect();
    await tv.press('Enter');
    const minute = await shownMinute(tv);
    // The queue is written under a lock, which a test can outrun with its reload, but a viewer cannot.
    await expectReadable(tv, 'Not saved yet: your position in Fargo');
    await tv.page.reload();
    await tv.reconnect();
    await expectSoon(() => minuteOf('pauses')).toBe(minute);
    await tv.button(`Resume at ${minute} min`);

    await startPaused(tv);
    await tv.press('ArrowLeft', 'ArrowLeft', 'Escape');
    await expectSoon(() => minuteOf('pauses')).toBe(0);
    expect([await tv.focus(), await tv.films('Continue watching')]).toEqual(['Play', []]);
  });

  it.each([
    [FARGO, 'Play again', 86],
    // The catalog does not have its running time.
    ['alien-1979', 'Play', 109],
  ])('takes %s out of Continue watching when it has played to the end', async (film, label, lastMinute) => {
    await watchElsewhere(film, lastMinute - 10, film);
    const tv = await Viewer.open(site, film, { films: [film] });
    await expectSoon(() => tv.films('Continue watching')).toEqual([film]);
    await tv.press(...PLAY);
    await tv.page.getByText('Playing at 60× speed').waitFor();
    await tv.press('ArrowRight');
    await expectSoon(() => tv.focus()).toBe(label);
    expect(await tv.films('Continue watching')).toEqual([]);
    await expectSoon(async () => (await api(site, 'GET', `${film}/continue-watching`)).items).toEqual([]);
  });
}
