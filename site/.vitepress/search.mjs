/** The offline search. */

/** Returns the HTML to index. VitePress makes one result of each heading, so the first cell of an anchored row becomes a heading. */
function indexed(text, page, markdown) {
  if (page.relativePath.startsWith('files/')) return '';
  let rowLevel;
  return markdown.render(text, page).replace(/<h(\d) |<tr id="(.+?)">\n<td>(.*?)<\/td>/g, (found, level, id, name) => {
    if (level === undefined) return `<h${rowLevel}>${name}<a href="#${id}"></a></h${rowLevel}>`;
    rowLevel = Number(level) + 1;
    return found;
  });
}

/**
 * MiniSearch splits at all punctuation by default, so `--data` would match every "data".
 * VitePress sends these functions to the browser as text, so they cannot refer to anything outside themselves.
 */
const miniSearch = {
  options: {
    /** A flag, variable or error code is indexed both whole and by its words. */
    tokenize: (text) =>
      (text.match(/(?:--)?[\p{L}\p{N}][\p{L}\p{N}_-]*/gu) ?? []).flatMap((term) => [
        ...new Set([term, term.replace(/^--/, ''), ...term.split(/[_-]+/)]),
      ]),
    processTerm: (term) =>
      /^(|a|an|and|are|can|do|does|how|i|in|is|it|my|of|the|to|what|why)$/i.test(term) ? null : term.toLowerCase(),
  },
  searchOptions: {
    tokenize: (text) => text.match(/(?:--)?[\p{L}\p{N}][\p{L}\p{N}_-]*/gu) ?? [],
    fuzzy: (term) => (/[_-]/.test(term) || term.length < 5 ? false : 1),
    /** Guides and references come before the pages that few readers need. */
    boostDocument: (url) => (/\/(internals\/|changelog|reference\/(typescript|benchmarks))/.test(url) ? 0.4 : 1),
  },
};

export const search = { provider: 'local', options: { miniSearch, _render: indexed } };
