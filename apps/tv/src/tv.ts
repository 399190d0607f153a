/** The TV's controller: turns key presses into model changes and requests, applies the responses, and schedules rendering. */
import { type Activity, type Client, type ClientOptions, type ClientStatus, createClient } from '@app/client';
import type { Press } from './keys.js';
import { edgeRuler, Screen } from './screen.js';
import type { Setup } from './setup.js';
import {
  type Button,
  buttonsOf,
  filmOf,
  isInList,
  moved,
  rowsOf,
  settled,
  START,
  type TvModel,
  wentBack,
  withChoice,
  withFound,
} from './tv-model.js';
import { tvView } from './tv-view.js';
import { filmsIn, NO_HOME, withHome } from './rows.js';
import { filmsOf, type Place, type PendingEdit, withList, withOutcome, withoutForgotten, withEdit } from './shown-list.js';
import { load, save } from './memory.js';
import { EditSender } from './edit-sender.js';
import { answerOf, type LastAnswer, stateOf } from './zone-lights.js';
import { userToken } from './user-token.js';
import { switchZone, watchZones, type ZoneStates } from './zone-switches.js';
import { filmFromId, type TvFilm } from './tv-film.js';

/** The home page has a 300 ms deadline, so the visible part is requested first to make sure that it is complete. */
const HOMES = [
  { rows: 3, columns: 12 },
  { rows: 12, columns: 25 },
] as const;
const HOME_AGAIN_MS = [300, 700, 1_500, 3_000, 6_000] as const;
const LOOK_UP_AGAIN_MS = 2_000;
/** Delay between the last keystroke and the search. */
const SEARCH_AFTER_MS = 150;
const NOTICE_MS = 4_000;
const TICK_MS = 1_000;
/** Playback is simulated at 60 times the normal speed. */
const SECONDS_PER_TICK = 60;
const SKIP_SECONDS = 600;
const TICKS_PER_BOOKMARK = 10;

export class Tv {
  private model: TvModel;
  /** Used for writes and for reading pages. */
  private readonly client: Client;
  /** Follows the list, through a different gateway if possible, to demonstrate that a write in one zone appears in another. */
  private readonly follower: Client;
  private readonly sender: EditSender;
  private readonly screen: Screen;
  private lastAnswer: LastAnswer | null = null;
  /** The gateway that is streaming the list. */
  private source: Pick<Activity, 'gateway' | 'zone'> | null = null;
  private following: ClientStatus['following'] = 'off';
  /** Monotonic time. Infinity while the list is not being followed. */
  private followedSinceMs = Infinity;
  private zones: ZoneStates = { canSwitch: false, of: {} };
  private isDrawDue = false;
  private editCount = 0;
  private ticks = 0;
  private searchStarts: ReturnType<typeof setTimeout> | undefined;
  private noticeEnds: ReturnType<typeof setTimeout> | undefined;
  /** Ids of the films already requested from the catalog, so that each is requested only once. */
  private readonly asked = new Set<string>();

  constructor(private readonly setup: Setup) {
    const { user, device, hasAuth } = setup;
    const gateways = setup.gateways.map(({ url }) => url);
    const options: ClientOptions = { gateways, user, device, ...(hasAuth && { token: () => userToken(setup.token, user) }) };
    this.client = createClient(options);
    this.follower = createClient(options);
    // Each client picks its first gateway at random, so retry until the two differ.
    for (
      let tries = 0;
      tries < 20 && gateways.length > 1 && this.follower.status.gateway === this.client.status.gateway;
      tries++
    ) {
      this.follower = createClient(options);
    }
    this.sender = new EditSender(
      this.client.favorites,
      (delayMs, task) => void setTimeout(task, delayMs),
      ({ id, film }, state, error) => {
        this.show({ ...this.model, list: withOutcome(this.model.list, id, state, performance.now()) });
        if (error !== null) this.say(`${filmOf(this.model, film).title}: ${error.message}`);
      },
    );
    this.model = settled({ ...START, ...load(user), zoneCount: 0 });
    this.screen = new Screen(
      () => this.draw(),
      (row, column) => this.show({ ...this.model, scrolled: { ...this.model.scrolled, [row]: column } }),
    );
  }

  start(): void {
    this.draw();
    this.client.onStatus((_, activity) => {
      const answer = activity && answerOf(activity, (film) => filmOf(this.model, film).title);
      if (answer) this.lastAnswer = answer;
      this.draw();
    });
    this.follower.onStatus(({ following }, activity) => {
      if (following !== this.following) this.followedSinceMs = /live|polling/.test(following) ? performance.now() : Infinity;
      this.following = following;
      if (activity && activity.type === 'following') this.source = activity;
      this.draw();
    });
    this.follower.favorites.follow(
      ({ items, changes }) => this.show({ ...this.model, list: withList(this.model.list, items, changes) }),
      {
        onError: ({ advice, message }) =>
          this.say(advice === 'sign-in' ? 'Open this page with the URL that the cluster printed at startup.' : message),
      },
    );
    this.refresh();
    this.readHome();
    setInterval(() => this.tick(), TICK_MS);
    const { token } = this.setup;
    if (token !== null) {
      watchZones(token, (zones) => {
        this.zones = zones;
        this.show({ ...this.model, zoneCount: zones.canSwitch ? this.setup.gateways.length : 0 });
      });
    }
  }

  press(press: Press): void {
    const model = this.model;
    if (press.type === 'zone') return this.switchZone(press.index);
    if (model.playing !== null) return this.pressInPlayer(press);
    if (press.type === 'go') this.show(moved(model, press.to));
    else if (press.type === 'back') this.show(wentBack(model));
    else if (press.type === 'play') this.play();
    else if (model.area === 'films')
      this.show(model.film === null ? model : { ...model, area: 'buttons', button: 'list', isByHand: true });
    else if (model.area === 'search') this.show(moved(model, 'down'));
    else if (model.area === 'zones') this.switchZone(model.zone);
    else this.pushButton(model.button);
  }

  choose(row: string, film: string): void {
    this.show(withChoice(this.model, row, film));
  }

  pushButton(name: string): void {
    const { film } = this.model;
    if (name === 'stop') return this.stop();
    if (film === null) return;
    const button = name as Button;
    this.show({ ...this.model, area: 'buttons', button, isByHand: true });
    if (button === 'play') return this.play();
    if (button === 'list') {
      const isIn = isInList(this.model, film);
      return this.ask(film, isIn ? 'remove' : 'add', 'first');
    }
    const films = filmsOf(this.model.list);
    const neighbour = films[films.indexOf(film) + (button === 'earlier' ? -1 : 1)];
    if (neighbour !== undefined) this.ask(film, 'move', button === 'earlier' ? { before: neighbour } : { after: neighbour });
  }

  beginSearch(): void {
    if (this.model.playing !== null || this.model.area === 'search') return;
    this.show({ ...this.model, area: 'search' });
    this.drawNow();
  }

  searchFor(text: string): void {
    const search = text.replace(/^\s+/, '');
    // Keep the previous results until new ones arrive.
    this.show({ ...this.model, area: 'search', search, found: search === '' ? null : this.model.found });
    clearTimeout(this.searchStarts);
    if (search === '') return;
    this.searchStarts = setTimeout(() => {
      this.client.films.search(search.trim(), { limit: 30 }).then(
        (films) =>
          this.show(
            withFound(
              this.knowing(films),
              search,
              films.map(({ id }) => id),
            ),
          ),
        () => this.say('The search failed.'),
      );
    }, SEARCH_AFTER_MS);
  }

  focused(data: Readonly<Record<string, string | undefined>>): void {
    const { film, row, button, zone, search } = data;
    if (this.model.playing !== null) return;
    if (film !== undefined && row !== undefined) {
      if (this.model.area !== 'films' || film !== this.model.film || row !== this.model.row) this.choose(row, film);
    } else if (search !== undefined) {
      if (this.model.area !== 'search') this.show({ ...this.model, area: 'search' });
    } else if (button !== undefined && (this.model.area !== 'buttons' || button !== this.model.button)) {
      this.show({ ...this.model, area: 'buttons', button: button as Button });
    } else if (zone !== undefined && (this.model.area !== 'zones' || Number(zone) !== this.model.zone)) {
      this.show({ ...this.model, area: 'zones', zone: Number(zone) });
    }
  }

  resized(): void {
    this.screen.resized();
    this.draw();
  }

  /** Reloads the bookmarks, which other devices may have changed and which have no event stream. */
  refresh(): void {
    this.client.continueWatching({ limit: 20 }).then(
      ({ items }) => {
        if (this.model.playing !== null) return;
        const films = items.map(({ film }) => film).filter((film): film is NonNullable<typeof film> => film !== null);
        this.show({
          ...this.knowing(films),
          begun: new Map(items.map(({ filmId, secondsWatched }): [string, number] => [filmId, secondsWatched])),
        });
      },
      () => {},
    );
  }

  /**
   * @param size index into HOMES
   * @param tries number of failed or incomplete responses so far
   */
  private readHome(size: 0 | 1 = 0, tries = 0): void {
    const again = (): void =>
      void setTimeout(() => this.readHome(size, tries + 1), HOME_AGAIN_MS[Math.min(tries, HOME_AGAIN_MS.length - 1)]);
    this.client.home(HOMES[size]).then((answer) => {
      const home = withHome(this.model.home, answer);
      this.show({ ...this.knowing(filmsIn(answer)), home });
      if (size === 0) this.readHome(1);
      else if (home.isPartial) again();
      // Cache only the new page, without the old rows that were kept to stop the screen from shifting.
      else save(this.setup.user, { ...this.model, home: withHome(NO_HOME, answer) });
    }, again);
  }

  private knowing(films: readonly TvFilm[]): TvModel {
    const known = new Map(this.model.films);
    // Keep existing objects, because posters are cached by object identity.
    for (const film of films) if (!known.has(film.id)) known.set(film.id, film);
    return { ...this.model, films: known };
  }

  private ask(film: string, type: PendingEdit['type'], to: Place): void {
    const edit = { id: ++this.editCount, film, type, to };
    const { title } = filmOf(this.model, film);
    this.show({ ...this.model, list: withEdit(this.model.list, edit) });
    this.say(type === 'add' ? `${title} is in my list.` : type === 'remove' ? `${title} is no longer in my list.` : '');
    this.sender.send(edit);
  }

  private switchZone(index: number): void {
    const { token, gateways } = this.setup;
    const gateway = gateways[index];
    if (token === null || !this.zones.canSwitch || gateway === undefined) return;
    const { zone } = gateway;
    const isOn = this.zones.of[zone] === 'well';
    this.say(isOn ? `Taking ${zone} down …` : `Bringing ${zone} back …`);
    switchZone(token, zone, isOn).then(
      (said) => this.say(said),
      (error: Error) => this.say(error.message),
    );
  }

  private play(): void {
    const { film, begun } = this.model;
    if (film !== null)
      this.show({
        ...this.model,
        area: 'player',
        isByHand: true,
        playing: { film, seconds: begun.get(film) || 0, isPaused: false },
      });
  }

  private pressInPlayer(press: Press): void {
    const playing = this.model.playing!;
    if (press.type === 'back') return this.stop();
    if (press.type === 'enter' || press.type === 'play')
      this.show({ ...this.model, playing: { ...playing, isPaused: !playing.isPaused } });
    else if (press.type === 'go') this.watch(press.to === 'left' ? -SKIP_SECONDS : press.to === 'right' ? SKIP_SECONDS : 0);
  }

  private tick(): void {
    const list = withoutForgotten(this.model.list, this.followedSinceMs, performance.now());
    if (list !== this.model.list) this.show({ ...this.model, list });
    const { playing } = this.model;
    if (playing === null || playing.isPaused) return;
    this.watch(SECONDS_PER_TICK);
    if (++this.ticks % TICKS_PER_BOOKMARK === 0) this.bookmark();
  }

  private watch(more: number): void {
    const playing = this.model.playing!;
    const end = (filmOf(this.model, playing.film).runtimeMinutes || 110) * 60;
    this.show({ ...this.model, playing: { ...playing, seconds: Math.max(0, Math.min(end, playing.seconds + more)) } });
  }

  private stop(): void {
    const { playing, begun } = this.model;
    if (playing === null) return;
    if (playing.seconds > 0) this.bookmark();
    const others = Array.from(begun).filter(([film]) => film !== playing.film);
    const latest: [string, number][] = playing.seconds > 0 ? [[playing.film, playing.seconds]] : [];
    this.show({ ...this.model, begun: new Map([...latest, ...others]), playing: null, area: 'buttons', button: 'play' });
  }

  private bookmark(): void {
    const { film, seconds } = this.model.playing!;
    this.client.bookmarks.set(film, seconds).catch(() => this.say('Could not save your playback position.'));
  }

  private say(notice: string): void {
    clearTimeout(this.noticeEnds);
    this.show({ ...this.model, notice });
    if (notice !== '') this.noticeEnds = setTimeout(() => this.show({ ...this.model, notice: '' }), NOTICE_MS);
  }

  private show(model: TvModel): void {
    const next = settled(model);
    // Reset the focused button if the film no longer has it.
    this.model = buttonsOf(next).indexOf(next.button) < 0 ? { ...next, button: 'list' } : next;
    this.draw();
  }

  private draw(): void {
    if (this.isDrawDue) return;
    this.isDrawDue = true;
    void Promise.resolve().then(() => {
      this.isDrawDue = false;
      this.drawNow();
    });
  }

  private drawNow(): void {
    const [{ status }, { status: following }] = [this.client, this.follower];
    const { rows, columns } = this.screen.seen;
    const isOffline = status.state === 'offline' && following.following !== 'live';
    const source = following.following === 'live' ? this.source : null;
    const lights = this.setup.gateways.map(({ url, zone }) => {
      const isSource = source !== null && source.zone === zone;
      return {
        zone,
        url,
        state: this.zones.of[zone] || (isOffline ? 'silent' : isSource ? 'well' : stateOf(url, [status, following])),
      };
    });
    const drawn = tvView(this.model, {
      lights,
      lastAnswer: this.lastAnswer,
      listFrom: source && source.zone,
      isOffline,
      canSwitch: this.zones.canSwitch,
      seenRows: rows,
      seenColumns: columns,
    });
    this.screen.draw([drawn, edgeRuler()] as never, this.model);
    this.lookUp();
    const fit = this.screen.columns;
    if (fit !== null && fit !== this.model.columns) this.show({ ...this.model, columns: fit });
  }

  /** Fetches the details of the list's films in and near the viewport, because a list contains only ids. */
  private lookUp(): void {
    const { films, scrolled, columns } = this.model;
    const list = rowsOf(this.model)[0]!;
    const from = Math.max(0, (scrolled[list.id] || 0) - columns);
    const wanted = list.films.slice(from, from + 3 * columns).filter((film) => !films.has(film) && !this.asked.has(film));
    if (wanted.length === 0) return;
    wanted.forEach((film) => this.asked.add(film));
    this.client.films.getMany(wanted).then(
      (found) => {
        const missing = wanted.filter((film) => !found.some(({ id }) => id === film));
        // A film that is not in the catalog keeps the title derived from its id.
        this.show(this.knowing([...found, ...missing.map((film) => ({ ...filmFromId(film), isGuess: false }))]));
      },
      () => setTimeout(() => wanted.forEach((film) => this.asked.delete(film)), LOOK_UP_AGAIN_MS),
    );
  }
}
