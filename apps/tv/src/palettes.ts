export interface Palette {
  readonly ground: string;
  /** Text colour. */
  readonly ink: string;
  readonly shapes: readonly [string, string, string];
}

const palette = (ground: string, ink: string, ...shapes: [string, string, string]): Palette => ({ ground, ink, shapes });

/** Ordered from vintage to modern. */
export const PALETTES: readonly Palette[] = [
  palette('#15181d', '#efe9dc', '#d8d1bf', '#9c2a25', '#5d636d'),
  palette('#e6dcc6', '#1d2328', '#c2412d', '#22384a', '#d99c3c'),
  palette('#571b1d', '#fbeedd', '#e6ae4b', '#d65a3e', '#f0d5a8'),
  palette('#2b3541', '#eef0ee', '#9db4c4', '#e0654f', '#dde2e0'),
  palette('#17382f', '#f3ecd6', '#d7a049', '#6ea187', '#eee2c1'),
  palette('#d59c3d', '#1f1913', '#7c2a1e', '#24363f', '#f3e3bd'),
  palette('#9a3d26', '#fff1dc', '#f2d8a4', '#35292b', '#e89b57'),
  palette('#484c24', '#f6f0d8', '#e4c55b', '#c4572f', '#eee6c3'),
  palette('#0f494c', '#eef6f0', '#efc25b', '#e1725b', '#9dcfc1'),
  palette('#3a2046', '#fbeee6', '#ed8f6f', '#b25c9d', '#f3cea6'),
  palette('#12273b', '#f5efe2', '#f1a55a', '#d04a5b', '#edc484'),
  palette('#9bbec2', '#14222c', '#d9512f', '#1e3d52', '#f4e6c6'),
  palette('#2a2b62', '#f3f1fb', '#f3b842', '#7c7ed0', '#ef776a'),
  palette('#deb3a4', '#2a1a20', '#8b2f39', '#2b3a55', '#f6ead9'),
];

/** The palette of a film whose details have not loaded yet. */
export const UNKNOWN: Palette = palette('#23272f', '#eceae4', '#23272f', '#23272f', '#23272f');
