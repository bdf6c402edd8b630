// The language and the theme. They follow the browser until the user chooses.

const chosen = (name: string, otherwise: boolean) => (localStorage.getItem(name) ?? String(otherwise)) === 'true';

export const preferences = $state({
  isChinese: chosen('isChinese', navigator.language.startsWith('zh')),
  isDark: chosen('isDark', matchMedia('(prefers-color-scheme: dark)').matches),
});

export function toggle(name: keyof typeof preferences) {
  preferences[name] = !preferences[name];
  localStorage.setItem(name, String(preferences[name]));
}

/** A text in the current language. Both stand where they are used, so neither can be missing. */
export const t = (english: string, chinese: string) => (preferences.isChinese ? chinese : english);
