import { mount } from 'svelte';
import App from './App.svelte';
import './app.css';
import './components.css';
import './font.css';
import { setCsrfToken } from './api/client';
import { takeCsrfToken } from './api/csrf-token';
import { appearance } from './stores/appearance.svelte';
import { router } from './stores/router.svelte';
import { simulator } from './sim/simulator-availability.svelte';

appearance.applyTheme();
setCsrfToken(takeCsrfToken(window));
router.start();
void simulator.probe();

const target = document.getElementById('app');
if (target === null) throw new Error('index.html has no element with the id "app"');

// Remove the placeholder from index.html.
target.replaceChildren();

export default mount(App, { target });
