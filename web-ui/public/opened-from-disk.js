// Browsers load neither modules nor workers from file: addresses, so the page itself never starts
// there.
if (location.protocol === 'file:') {
    document.getElementById('opened-from-disk').hidden = false;
}
