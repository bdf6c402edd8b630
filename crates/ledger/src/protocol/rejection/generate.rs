//! Turns the catalogue of rejections into code.

/// Declares the enum, its `code` method, and `with_rejections!` for the crates above.
macro_rules! rejections {
    (
        $(#[$($attribute:tt)*])*
        pub enum $name:ident {$(
            #[code($code:literal, $number:literal, $class:ident)]
            #[$($error:tt)*]
            #[action($action:literal)]
            $variant:ident $({ $($(#[$($field_doc:tt)*])* $field:ident: $type:ident,)* })?,
        )*}
    ) => {
        $(#[$($attribute)*])*
        pub enum $name {$(
            #[doc = $action]
            #[$($error)*]
            $variant $({ $($(#[$($field_doc)*])* $field: $type,)* })?,
        )*}

        impl $name {
            /// Every rejection's number and code.
            pub const CODES: &[(u16, &str)] = &[$(($number, $code),)*];

            /// Its number in a shard's replies. It never changes.
            #[must_use]
            pub const fn number(&self) -> u16 {
                match self {
                    $(Self::$variant { .. } => $number,)*
                }
            }

            /// The public error code. It never changes.
            #[must_use]
            pub const fn code(&self) -> &'static str {
                match self {
                    $(Self::$variant { .. } => $code,)*
                }
            }
        }

        /// Calls a macro with a row for each rejection: `(code, class, action) number Variant { fields };`.
        #[macro_export]
        macro_rules! with_rejections {
            ($callback:ident) => {
                $callback! {
                    $(($code, $class, $action) $number $variant $({ $($field),* })?;)*
                }
            };
        }
    };
}

pub(super) use rejections;
