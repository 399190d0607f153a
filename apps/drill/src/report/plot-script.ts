/**
 * The script of a report page. It shows the values of the window under the pointer, the finger or the keyboard's cursor, and
 * marks that window in the other plots of the run. Names come from users, so it writes only text nodes.
 */
export const PLOT_SCRIPT = `
for (const area of document.querySelectorAll('.area')) {
  const { to, lines, bands } = JSON.parse(area.dataset.plot);
  const windows = lines.reduce((most, line) => (line.steps.length > most.length ? line.steps : most), []);
  const tip = area.querySelector('.tip');
  const cursors = area.closest('.plots').querySelectorAll('.cursor');
  let current = -1;
  const add = (parent, tag, text, css = '') =>
    parent.appendChild(Object.assign(document.createElement(tag), { textContent: text, className: css }));
  const hide = () => {
    current = -1;
    tip.replaceChildren();
    for (const cursor of cursors) cursor.style.cssText = '';
  };
  const show = (index) => {
    index = Math.max(0, Math.min(windows.length - 1, index));
    if (index === current || windows.length === 0) return;
    hide();
    current = index;
    const [start, end] = windows[index];
    const middle = (start + end) / 2;
    const during = new Set(bands.filter((band) => band[0] < end && band[1] > start).map((band) => band[2]));
    add(tip, 'b', [start + ' to ' + end + ' s', ...during].join(' · '));
    for (const { name, css, steps } of lines) {
      add(tip, 'i', name, css);
      add(tip, 'div', steps.find((step) => step[0] <= middle && middle < step[1])?.[2] ?? 'no requests');
    }
    tip.style.cssText = middle < to / 2 ? '--left:' + (100 * end) / to + '%' : '--right:' + (100 - (100 * start) / to) + '%';
    for (const cursor of cursors)
      cursor.style.cssText = 'display:block;left:' + (100 * start) / to + '%;width:' + (100 * (end - start)) / to + '%';
  };
  const point = (event) => {
    const { left, width } = area.getBoundingClientRect();
    show(windows.findLastIndex((step) => step[0] <= (to * (event.clientX - left)) / width));
  };
  area.addEventListener('pointerdown', point);
  area.addEventListener('pointermove', point);
  area.addEventListener('pointerleave', (event) => event.pointerType === 'mouse' && hide());
  area.addEventListener('pointercancel', hide);
  area.addEventListener('blur', hide);
  area.addEventListener('keydown', (event) => {
    const index = { ArrowLeft: current - 1, ArrowRight: current + 1, Home: 0, End: Infinity }[event.key];
    if (event.key === 'Escape') hide();
    if (index === undefined) return;
    event.preventDefault();
    show(index);
  });
}
`;
