/** What the keys of remote controls and keyboards mean. TVs name the same key in different ways, and old ones only number it. */
export type Press =
  | { readonly type: 'go'; readonly to: Direction }
  | { readonly type: 'enter' | 'back' | 'play' }
  /** A digit: the zone with this number, from 0. */
  | { readonly type: 'zone'; readonly index: number };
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
/** webOS, Tizen, and their play and pause keys. */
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
  readonly altKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
}

/** In the search field most keys write. @param text that it has */
export function pressInField(key: Key, text: string): Press | null {
  const press = pressOf(key);
  if (press === null || press.type === 'zone' || (press.type === 'back' && key.key === 'Backspace' && text !== '')) return null;
  if (press.type !== 'go') return press;
  return press.to === 'down' || (press.to === 'right' && text === '') ? press : null;
}

/** Whether the key writes a letter, which begins a search. Digits are zones. */
export const isLetter = ({ key, altKey, ctrlKey, metaKey }: Key): boolean =>
  key.length === 1 && /[^\s\d]/.test(key) && !(altKey || ctrlKey || metaKey);

/** Null: the browser's own business. */
export function pressOf({ key, keyCode, altKey, ctrlKey, metaKey }: Key): Press | null {
  if (altKey || ctrlKey || metaKey) return null;
  const to = GO[key];
  if (to) return { type: 'go', to };
  const type = OTHERS[key] || NUMBERED[keyCode];
  if (type) return { type };
  return /^[1-9]$/.test(key) ? { type: 'zone', index: Number(key) - 1 } : null;
}
