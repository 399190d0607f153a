/** Inlines the TV's style sheet, fonts and script into its HTML, so that the first screen needs only one request. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const fonts = path.join(import.meta.dirname, '../apps/tv/fonts');
const FACES = [
  ['Barlow Condensed', 600],
  ['Barlow Semi Condensed', 500],
];

/** @param {string} folder contains index.html, tv.css and tv.js; only index.html remains */
export function writeTvPage(folder) {
  const take = (name) => {
    const text = readFileSync(path.join(folder, name), 'utf8');
    rmSync(path.join(folder, name));
    return text;
  };
  const style = FACES.map(fontFace).join('') + take('tv.css');
  const script = take('tv.js');
  for (const text of [style, script])
    if (/<\/(style|script)|<!--/i.test(text)) throw new Error('a tag in the style or script of the TV would end it early');
  // The replacements are functions, because `$&` has a special meaning in a replacement string.
  const page = take('index.html')
    .replace('<style></style>', () => `<style>${style}</style>`)
    .replace('<script></script>', () => `<script>${script}</script>`);
  writeFileSync(path.join(folder, 'index.html'), page);
}

function fontFace([family, weight]) {
  const file = path.join(fonts, `${family.toLowerCase().replaceAll(' ', '-')}-${weight}.woff2`);
  return `@font-face{font-family:'${family}';font-weight:${weight};src:url(data:font/woff2;base64,${readFileSync(file).toString('base64')})}`;
}
