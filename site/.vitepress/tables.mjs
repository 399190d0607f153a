/** A plugin of markdown-it that prepares tables for the style sheet and the search. */

/** In these pages, a row describes one flag, variable, setting or error code. */
const LOOKUP_PAGE = /^reference\/(cli|configuration|errors)\.md$/;
/** A table with a longer cell has sentences, which are unreadable in a narrow column. */
const SHORT_CELL_CHARACTERS = 50;

export function tables(markdown) {
  markdown.core.ruler.push('tables', ({ tokens, env }) => {
    let labels, body, column;
    for (const [index, token] of tokens.entries()) {
      const text = tokens[index + 1]?.children?.map(({ content }) => content).join('');
      if (token.type === 'table_open') labels = [];
      if (token.type === 'th_open') labels.push(text);
      if (token.type === 'tbody_open') body = token;
      if (token.type === 'tr_open') {
        column = 0;
        // The anchor lets a search result lead straight to the row.
        if (LOOKUP_PAGE.test(env.relativePath) && tokens[index + 2].content.startsWith('`')) token.attrSet('id', `row-${index}`);
      }
      if (token.type === 'td_open') {
        // The style sheet can then show each row as a block of labelled lines.
        if (column > 0 && !['', '-'].includes(text)) token.attrSet('data-label', labels[column]);
        if (labels.length > 2 && text.length > SHORT_CELL_CHARACTERS) body.attrSet('class', 'sentences');
        column++;
      }
    }
  });
}
