/** Entry point: takes the token from the URL, subscribes to the event stream, and renders the model on every change. */
import { render } from './preact.js';
import { document, history, location, onFragment, sessionStorage } from './browser.js';
import { actOnZone, type ConsoleActions, nameOfWrite, writeFavorite } from './console-actions.js';
import { type ConsoleModel, idProblem, initialModel, type Notice, withEvent, writeObstacle } from './console-model.js';
import { consoleView } from './console-view.js';
import { readEvents, TokenRefused } from './event-stream.js';

const RETRY_MS = 1_000;
/** How long a success is shown. A failure remains until it is dismissed. */
const NOTICE_MS = 10_000;
const TOKEN_KEY = 'triptych-console-token';
const REMEDY = 'Open the URL that the cluster printed at startup, or that "triptych console" printed.';
const NO_TOKEN = `This page needs a token. ${REMEDY}`;
const WRONG_TOKEN = `The token is wrong: it is incomplete, or belongs to another console or an earlier run. ${REMEDY}`;

/** Moves the token from the URL to session storage, so that it survives a reload but stays out of history and bookmarks. */
function takeToken(): string | null {
  const given = new URLSearchParams(location.hash.slice(1)).get('token');
  if (given !== null) {
    sessionStorage.setItem(TOKEN_KEY, given);
    history.replaceState(null, '', location.pathname);
  }
  return sessionStorage.getItem(TOKEN_KEY);
}

function start(root: object): void {
  let model: ConsoleModel = initialModel('ann');
  let leave = new AbortController();
  let isDue = false;
  const token = takeToken();

  const show = (next: ConsoleModel): void => {
    model = next;
    if (isDue) return;
    isDue = true;
    // Background tabs get no animation frames, so changes would pile up with requestAnimationFrame.
    setTimeout(() => {
      isDue = false;
      render(consoleView(model, actions), root);
    });
  };
  const say = (notice: Notice | null): void => {
    show({ ...model, notice });
    if (notice?.tone === 'done') setTimeout(() => model.notice === notice && say(null), NOTICE_MS);
  };
  const fail = (text: string): void => say({ text, tone: 'failed' });

  async function follow(): Promise<void> {
    const { signal } = (leave = new AbortController());
    while (!signal.aborted && token !== null) {
      const url = `/console/events?user=${encodeURIComponent(model.user)}`;
      const end = await readEvents(url, token, signal, (event, data) => show(withEvent(model, event, data))).catch(
        (error: Error) => error,
      );
      if (signal.aborted) return;
      if (end instanceof TokenRefused) return show({ ...model, connection: 'refused', cause: WRONG_TOKEN, state: null });
      show({ ...model, connection: 'lost', cause: end.message });
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  const attempt = (doing: string, work: () => Promise<Notice>): void => {
    // A paused server would carry out the action whenever it resumes.
    if (model.connection !== 'live') return fail(`${doing} was not sent, because the connection is lost.`);
    say({ text: `${doing} …`, tone: 'pending' });
    work().then(say, (error: Error) => fail(`${doing} failed: ${error.message}`));
  };
  const actions: ConsoleActions = {
    act: (zone, action) => attempt(`${action} ${zone}`, () => actOnZone(token ?? '', zone, action)),
    write(method, zone, user, film) {
      const obstacle = writeObstacle(model, user, film);
      if (obstacle !== null) return fail(`Nothing was changed: ${obstacle}`);
      attempt(nameOfWrite(method, user, film), () => writeFavorite(token ?? '', method, zone, user, film));
    },
    watch(user) {
      const problem = idProblem('user', user);
      if (problem !== null) return fail(`Cannot watch this user: ${problem}`);
      say(null);
      if (user === model.user) return;
      leave.abort();
      show({ ...model, user });
      void follow();
    },
    type: (typedUser) => void (model = { ...model, typedUser }),
    dismiss: () => say(null),
  };

  show(token === null ? { ...model, connection: 'refused', cause: NO_TOKEN } : model);
  void follow();
}

// Pasting the URL with the token into an open tab changes only the fragment.
onFragment(() => location.reload());
start(document.getElementById('console')!);
