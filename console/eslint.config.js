import js from "@eslint/js";
import globals from "globals";

const MARKUP = /innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML/;
const message = "Texts of users stay text.";

export default [
  { ignores: ["ui"] },
  js.configs.recommended,
  { files: ["*.js", "tests/*.js"], languageOptions: { globals: globals.node } },
  {
    files: ["src/**/*.js"],
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: "error",
      "prefer-const": "error",
      "max-lines": ["error", 500],
      "max-lines-per-function": ["error", 70],
      "no-restricted-syntax": [
        "error",
        { selector: `Identifier[name=${MARKUP}]`, message },
        { selector: `TemplateElement[value.raw=${MARKUP}]`, message },
      ],
    },
  },
];
