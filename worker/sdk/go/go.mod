module meridian/function

go 1.24
