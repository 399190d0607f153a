/** Maps keys to actions. TVs use different names for the same remote control key, and old TVs send only a key code. */
export type Press =
  | { readonly type: 'go'; readonly to: Direction }
  | { readonly type: 'enter' | 'back' | 'play' }
  | { readonly type: 'tab'; readonly step: 1 | -1 };
export type Direction = 'left' | 'right' | 'up' | 'down' | 'start' | 'end' | 'page-left' | 'page-right';

const GO: Readonly<Record<string, Direction>> = {
  ArrowLeft: 'left',
  ArrowRight: 'right',
  ArrowUp: 'up',
  ArrowDown: 'down',
  Home: 'start',
  End: 'end',
  PageUp: 'page-left',
  PageDown: 'page-right',
  ChannelUp: 'page-right',
  ChannelDown: 'page-left',
};
const OTHERS: Readonly<Record<string, 'enter' | 'back' | 'play'>> = {
  Enter: 'enter',
  Escape: 'back',
  Backspace: 'back',
  GoBack: 'back',
  BrowserBack: 'back',
  XF86Back: 'back',
  MediaPlayPause: 'play',
  MediaPlay: 'play',
  MediaPause: 'play',
};
/** Key codes of Back on webOS and Tizen, and of their play and pause keys. */
const NUMBERED: Readonly<Record<number, 'back' | 'play'>> = {
  461: 'back',
  10009: 'back',
  415: 'play',
  19: 'play',
  10252: 'play',
};

export interface Key {
  readonly key: string;
  readonly keyCode: number;
  readonly shiftKey: boolean;
  readonly altKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
}

/** Like `pressOf`, but for the search field, where most keys edit `text`. */
export function pressInField(key: Key, text: string): Press | null {
  const press = pressOf(key);
  if (press === null || (press.type === 'back' && key.key === 'Backspace' && text !== '')) return null;
  if (press.type !== 'go') return press;
  return press.to === 'down' || (press.to === 'right' && text === '') ? press : null;
}

/** Whether the key types a character that starts a search. */
export const isCharacter = ({ key, altKey, ctrlKey, metaKey }: Key): boolean =>
  key.length === 1 && /\S/.test(key) && !(altKey || ctrlKey || metaKey);

/** Returns null for keys that are left to the browser. */
export function pressOf({ key, keyCode, shiftKey, altKey, ctrlKey, metaKey }: Key): Press | null {
  if (altKey || ctrlKey || metaKey) return null;
  const to = GO[key];
  if (to) return { type: 'go', to };
  const type = OTHERS[key] || NUMBERED[keyCode];
  if (type) return { type };
  return key === 'Tab' ? { type: 'tab', step: shiftKey ? -1 : 1 } : null;
}
