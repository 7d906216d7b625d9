/* global path_to_root */
// Links each page of the book to the rest of the site.
for (const [textContent, path] of [
    ['Home', '../'],
    ['Playground', '../play/#/learn'],
]) {
    const link = Object.assign(document.createElement('a'), {
        textContent,
        href: path_to_root + path,
    });
    document.querySelector('.right-buttons').append(link);
}

// mdBook opens its contents with a label, which neither a keyboard nor a screen reader takes for a
// button.
const contentsToggle = Object.assign(document.getElementById('mdbook-sidebar-toggle'), {
    role: 'button',
    tabIndex: 0,
});
contentsToggle.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    contentsToggle.click();
});

// What scrolls sideways must be reachable by keyboard.
const boxes = document.querySelectorAll('.table-wrapper, pre > code');
function updateTabStops() {
    for (const box of boxes)
        if (box.scrollWidth > box.clientWidth) box.tabIndex = 0;
        else box.removeAttribute('tabindex');
}
const resizes = new ResizeObserver(updateTabStops);
for (const box of boxes) resizes.observe(box);
document.fonts.addEventListener('loadingdone', updateTabStops);
