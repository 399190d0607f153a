/** Entry point: takes the token from the URL, subscribes to the event stream, and renders the model on every change. */
import { render } from './preact.js';
import { document, history, location, onFragment, sessionStorage } from './browser.js';
import { actOnZone, type ConsoleActions, writeFavorite } from './console-actions.js';
import { initialModel, withEvent, type ConsoleModel } from './console-model.js';
import { consoleView } from './console-view.js';
import { readEvents, TokenRefused } from './event-stream.js';

const RETRY_MS = 1_000;
const TOKEN_KEY = 'triptych-console-token';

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
  const say = (notice: string): void => show({ ...model, notice });

  async function follow(): Promise<void> {
    const { signal } = (leave = new AbortController());
    while (!signal.aborted && token !== null) {
      try {
        const url = `/console/events?user=${encodeURIComponent(model.user)}`;
        await readEvents(url, token, signal, (event, data) => show(withEvent(model, event, data)));
      } catch (error) {
        if (error instanceof TokenRefused) return show({ ...model, connection: 'refused', state: null });
      }
      if (signal.aborted) return;
      show({ ...model, connection: 'lost' });
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  const attempt = (doing: string, work: Promise<string>): void => {
    say(doing);
    work.then(say, (error: unknown) => say(`${doing} failed: ${(error as Error).message}`));
  };
  const actions: ConsoleActions = {
    act: (zone, action) => attempt(`${action} ${zone} …`, actOnZone(token ?? '', zone, action)),
    write: (method, zone, user, film) =>
      attempt(`${method === 'PUT' ? 'Adding' : 'Removing'} ${film} …`, writeFavorite(token ?? '', method, zone, user, film)),
    watch(user) {
      if (user === model.user) return;
      leave.abort();
      show({ ...model, user });
      void follow();
    },
  };

  show(token === null ? { ...model, connection: 'refused' } : model);
  void follow();
}

// Pasting the URL with the token into an open tab changes only the fragment.
onFragment(() => location.reload());
start(document.getElementById('console')!);
